package fetch

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// takeRecord fetches and takes one record, in a batch of its own.
func (p *Partition) takeRecord(written time.Time) {
	p.timeline = p.timeline.add(mark{offset: p.next.Offset, millis: written.UnixMilli()})
	p.thinTimeline(p.next.Offset)
	p.next.Offset++
}

// For a day, a record is written and taken each second.
func TestTimeAtIsTrueWithinATenth(t *testing.T) {
	const records = 24 * 60 * 60
	for name, waiting := range map[string]func(taken int64) int64{
		"none waits":      func(n int64) int64 { return n },
		"delayed":         func(n int64) int64 { return max(0, n-120) },
		"falling behind":  func(n int64) int64 { return n / 2 },
		"one stuck":       func(n int64) int64 { return min(n, 1234) },
		"stuck at length": func(n int64) int64 { return max(0, n/10_000*10_000-720) },
	} {
		tune.Bubble(t, func(t *testing.T) {
			p := &Partition{fetcher: &Fetcher{}}
			for n := range int64(records) {
				p.takeRecord(time.Now())
				want := time.Duration(n-waiting(n)) * time.Second
				got := time.Since(p.TimeAt(waiting(n)))
				// A merged mark spans a twelfth of its age, which is within a
				// tenth. Without merging there would be a mark for each of the
				// 86,400 records.
				if got < want || got > want+want/10 || len(p.timeline) > 250 {
					t.Fatalf("%s: an age of %v with %d marks, want %v with few", name, got, len(p.timeline), want)
				}
				time.Sleep(time.Second)
			}
			if got := p.TimeAt(records); !got.IsZero() {
				t.Errorf("%s: at the end: %v, want no time", name, got)
			}
		})
	}
}

func TestTimelineIsBoundedWithAnyTimestamps(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	p := &Partition{fetcher: &Fetcher{}}
	for range 20_000 {
		p.takeRecord(time.UnixMilli(r.Int64N(1<<r.IntN(62)) - 1))
		if n, most := len(p.timeline), mostPastMarks+thinEvery+2; n > most {
			t.Fatalf("%d marks, want at most %d", n, most)
		}
	}
}
