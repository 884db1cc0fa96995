package fetch

import "time"

// maxBallast caps the ballast's size. A larger ballast saves no more CPU time.
const maxBallast = 32 << 20

// A ballast is an unused block of memory that makes garbage collection less
// frequent while throughput is high.
//
// Go collects garbage whenever the heap has doubled. Fast handlers leave the
// buffers empty, so a small program would collect every few megabytes. It would
// also keep returning pages to the system and faulting them in again.
type ballast struct {
	block    []byte // the unused memory; its size counts towards Config.Buffer
	turnover int64  // bytes handled since reviewBallast last ran
	watched  bool   // true while a call of reviewBallast is scheduled
}

func (f *Fetcher) ballastSize() int64 { return min(f.cfg.Buffer/8, maxBallast) }

// The handled method counts the bytes of records that a partition's reader has
// processed.
func (f *Fetcher) handled(bytes int64) {
	b := &f.ballast
	if b.turnover += bytes; b.block == nil && b.turnover >= f.ballastSize() {
		b.block = make([]byte, f.ballastSize())
	}
	if !b.watched && bytes > 0 {
		b.watched = true
		time.AfterFunc(time.Second, f.reviewBallast)
	}
}

// reviewBallast frees the ballast if fewer bytes than its size were handled in
// the last second.
func (f *Fetcher) reviewBallast() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ballast.turnover < f.ballastSize() || f.closed {
		f.ballast = ballast{}
		return
	}
	f.ballast.turnover = 0
	time.AfterFunc(time.Second, f.reviewBallast)
}
