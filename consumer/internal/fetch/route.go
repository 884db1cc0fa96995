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
// space, or join one of a broker's request loops. search and offsets look up
// its position. backlog fetches it while it lags, and poll long-polls it in a
// fetch session once it has caught up. route invalidates whatever the partition
// waited for before, so it may be called at any time.
func (f *Fetcher) route(p *Partition) {
	if p.err != nil {
		return
	}

	var to *requestLoop
	switch {
	case p.leader == noBroker:
	case p.next.Offset == unknown && p.start.From == callbacks.FromTimestamp:
		// A search by time can be slow, and must not hold up other lookups.
		to = f.broker(p.leader).search
	case p.next.Offset == unknown || p.outOfRange || p.needsTruncationCheck():
		// The leader must settle the position first. A fetch from an unchecked
		// one could skip the records that have replaced truncated ones.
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
	case p.leader == noBroker:
		f.leaderless[p] = true
		f.lookupDue.Notify()
	default:
		f.awaitRoom(p)
	}
}

// move invalidates the partition's pending requests and timers, which remember
// the value of p.turn. It also removes the partition from its fetch session,
// unless the partition stays in the same [requestLoop].
func (p *Partition) move(to *requestLoop) {
	p.turn++
	p.loop = to
	p.full = false
	// Only the poll loop keeps track of the log's end. Elsewhere, a fetch must
	// show again that the partition has caught up.
	if to == nil || to.session == nil {
		p.caughtUp = false
	}
	if p.session != nil && (to == nil || to.session != p.session) {
		p.session.remove(p)
	}
}

// source returns the broker to fetch from.
func (p *Partition) source() int32 {
	if p.replica != noBroker {
		return p.replica
	}
	return p.leader
}

// reportAndRetry reports a transient error, and retries the partition after a
// backoff.
func (f *Fetcher) reportAndRetry(p *Partition, err error) {
	p.noteError(err)
	f.retry(p)
}

// retry counts a failure, and reschedules the partition after a backoff.
func (f *Fetcher) retry(p *Partition) {
	p.failures++
	p.move(nil)

	// The timer is never stopped. It does nothing if the partition was closed
	// or rescheduled meanwhile. The first failure is usually retried at once,
	// so the delay doubles only after the second.
	turn := p.turn
	time.AfterFunc(delay.Doubled(f.cfg.Backoff, f.cfg.MaxBackoff, min(p.failures-2, 10)), func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		if p.turn == turn {
			f.route(p)
		}
	})
}

// retryAfterError retries the partition. The first failure is retried at once
// and not reported, because leaders move routinely.
func (f *Fetcher) retryAfterError(p *Partition, err error) {
	if p.failures > 0 {
		f.reportAndRetry(p, err)
		return
	}
	p.failures = 1
	f.route(p)
}

// findNewLeader looks up the partition's leader after an error. A missing ACL
// is reported at once, as no other leader would mend it.
func (f *Fetcher) findNewLeader(p *Partition, err error) {
	p.leader, p.replica = noBroker, noBroker
	if transport.KindOf(err) == transport.Denied {
		f.reportAndRetry(p, ErrUnauthorized)
		return
	}
	f.retryAfterError(p, err)
}

// noteError records a transient error. It reports the first error since the
// last successful fetch, and any change to ErrMissing.
func (p *Partition) noteError(err error) {
	// A missing topic is reported even after another error, because the caller
	// then checks whether it was deleted.
	if p.transientErr == nil || errors.Is(err, ErrMissing) && !errors.Is(p.transientErr, ErrMissing) {
		p.fetcher.report(Trouble{Partition: p.at, Err: err})
	}
	p.transientErr = err
}

// noteSuccess records a successful fetch. It ends the backoff and the measures
// against oversized batches, and reports the recovery if an error was reported.
func (p *Partition) noteSuccess() {
	p.failures = 0
	p.missed = 0
	p.neededBytes = 0
	p.alone = false
	if p.transientErr != nil {
		p.transientErr = nil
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

// end takes the partition out of all requests and lookups for good. The reader
// gets err after the queued records.
func (p *Partition) end(err error) {
	f := p.fetcher
	// A partition may be closed again after its successor has been opened.
	if f.parts[p.at] == p {
		delete(f.parts, p.at)
	}
	delete(f.leaderless, p)
	p.move(nil)
	p.err = err
	p.wake.Notify()
}
