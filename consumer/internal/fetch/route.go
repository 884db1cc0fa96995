package fetch

import (
	"errors"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/delay"
	"github.com/assignkit/assignkit/internal/kafka/transport"
)

// maxRetries is how many times in a row the fetcher retries after a response
// that looks stale or corrupt. After that, it treats the response as final.
const maxRetries = 8

// route decides what a partition does next: wait for metadata, wait for buffer
// space, or join a request loop.
func (f *Fetcher) route(p *Partition) {
	if p.err != nil {
		return
	}

	var to *requestLoop
	switch {
	case p.leader == nobody:
	case p.next.Offset == unknown && p.start.From == callbacks.FromTimestamp:
		to = f.broker(p.leader).search
	case p.next.Offset == unknown || p.outOfRange || p.unchecked():
		to = f.broker(p.leader).offsets
	case !f.hasRoom(p):
	case p.caughtUp:
		to = f.broker(p.source()).poll
	default:
		to = f.broker(p.source()).backlog
	}

	p.move(to)
	switch {
	case to != nil:
		to.add(p)
	case p.leader == nobody:
		f.lost[p] = true
		f.find.Notify()
	default:
		f.awaitRoom(p)
	}
}

// move invalidates the partition's pending requests. It also removes the
// partition from its fetch session, unless the partition stays in the same
// [requestLoop].
func (p *Partition) move(to *requestLoop) {
	p.turn++
	p.loop = to
	p.full = false
	if to == nil || to.session == nil {
		p.caughtUp = false
	}
	if p.session != nil && (to == nil || to.session != p.session) {
		p.session.remove(p)
	}
}

// source returns the broker to fetch from.
func (p *Partition) source() int32 {
	if p.replica != nobody {
		return p.replica
	}
	return p.leader
}

// setback reports a transient error, and retries the partition after a backoff.
func (f *Fetcher) setback(p *Partition, err error) {
	p.troubled(err)
	f.retry(p)
}

// retry counts a failure, and reschedules the partition after a backoff.
func (f *Fetcher) retry(p *Partition) {
	p.failures++
	p.move(nil)

	turn := p.turn
	time.AfterFunc(delay.Doubled(f.cfg.Backoff, f.cfg.MaxBackoff, min(p.failures-2, 10)), func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		if p.turn == turn {
			f.route(p)
		}
	})
}

// again retries the partition after an error. The first failure is retried at
// once and not reported, because leaders move routinely.
func (f *Fetcher) again(p *Partition, err error) {
	if p.failures > 0 {
		f.setback(p, err)
		return
	}
	p.failures = 1
	f.route(p)
}

// relead looks up the partition's leader after an error.
func (f *Fetcher) relead(p *Partition, err error) {
	p.leader, p.replica = nobody, nobody
	if transport.KindOf(err) == transport.Denied {
		f.setback(p, ErrUnauthorized)
		return
	}
	f.again(p, err)
}

// troubled records a transient error. It reports the first error since the last
// successful fetch, and any change to ErrMissing.
func (p *Partition) troubled(err error) {
	// A missing topic is reported even after another error, because the caller
	// then checks whether it was deleted.
	if p.trouble == nil || errors.Is(err, ErrMissing) && !errors.Is(p.trouble, ErrMissing) {
		p.fetcher.report(Trouble{Partition: p.at, Err: err})
	}
	p.trouble = err
}

// recovered records a successful fetch.
func (p *Partition) recovered() {
	p.failures = 0
	p.missed = 0
	p.needs = 0
	p.alone = false
	if p.trouble != nil {
		p.trouble = nil
		p.fetcher.report(Trouble{Partition: p.at})
	}
}

// fail stops fetching the partition for good. The reader still receives the
// records that are already queued.
func (p *Partition) fail(offset int64, reason error) {
	err := &PartitionError{Offset: offset, Err: reason}
	p.fetcher.report(Trouble{Partition: p.at, Err: err})
	p.end(err)
}

func (p *Partition) close() {
	p.end(ErrClosed)
	p.drop()
}

func (p *Partition) end(err error) {
	f := p.fetcher
	if f.parts[p.at] == p {
		delete(f.parts, p.at)
	}
	delete(f.lost, p)
	p.move(nil)
	p.err = err
	p.wake.Notify()
}
