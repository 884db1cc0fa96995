package consumer

import (
	"context"

	"github.com/assignkit/assignkit/internal/offsetstore"
)

// A storeView is the [offsetstore.Consumer] through which package sqlstate sees a
// member.
type storeView struct{ member *member }

func (v storeView) CheckSeek(ctx context.Context, s offsetstore.Span) (int64, error) {
	return v.member.table.CheckInFlight(ctx, s.Partition, s.First, s.Next)
}

func (v storeView) Fail(err error) { v.member.fail(err) }

func (v storeView) WatchPoll(check offsetstore.ReleaseCheck) (held []offsetstore.Span) {
	polled, polls := v.member.delivery.(*poller)
	if !polls {
		return nil
	}

	polled.mu.Lock()
	defer polled.mu.Unlock()
	if polled.inPollLocked() || len(polled.held) == 0 {
		return nil
	}

	polled.releaseCheck = check
	for _, o := range polled.held {
		held = append(held, o.heldSpan())
	}
	return held
}

func (o *offer) heldSpan() offsetstore.Span {
	return offsetstore.Span{Partition: o.At, First: o.held[0].offset, Next: o.held[len(o.held)-1].offset + 1}
}

// checkReleaseLocked runs a store's check of the held records, and reports
// whether they count as processed. Package sqlstate sets the check after it has
// refused a transaction, so that rolled-back records are not taken for
// processed. A check is set only while records are held.
func (p *poller) checkReleaseLocked(processed bool) bool {
	// The application holds a Poll's records until it polls again or gives them
	// back, and the check fails if going on would skip unstored ones. After a
	// seek, its target decides what is read, so leave that partition out.
	var held []offsetstore.Span
	for _, o := range p.held {
		if !o.Repositioned() {
			held = append(held, o.heldSpan())
		}
	}

	err := p.releaseCheck(held, processed)
	p.releaseCheck = nil
	if err == nil {
		return processed
	}

	// Any partition's fail ends the whole consumer. It gets its own goroutine,
	// because it waits for the event loop, which may need the lock.
	p.failed = true
	go p.held[0].fail(err)
	return false
}
