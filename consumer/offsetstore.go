package consumer

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/offsetstore"
	"github.com/assignkit/assignkit/strategy"
)

// A storeView is the [offsetstore.Consumer] through which package sqlstate sees a
// member.
type storeView struct{ member *member }

func (v storeView) Register(s offsetstore.Store) {
	v.member.storesMu.Lock()
	defer v.member.storesMu.Unlock()
	if stores := v.member.registeredStores(); !slices.Contains(stores, s) {
		v.member.stores.Store(new(append(slices.Clone(stores), s)))
	}
}

func (r *runner) registeredStores() []offsetstore.Store {
	if stores := r.stores.Load(); stores != nil {
		return *stores
	}
	return nil
}

// inStore reports whether a store has a row for the partition.
func (r *runner) inStore(p strategy.TopicPartition) bool {
	return slices.ContainsFunc(r.registeredStores(), func(s offsetstore.Store) bool { return s.HasClaimed(p) })
}

// finish marks a delivery's records as processed. Under Run, it is called for
// every record.
func (s *sink) finish(first, next int64) {
	s.Progress.Advance(next)
	if s.stores.Load() != nil {
		s.notifyStores(first, next)
	}
}

func (s *sink) notifyStores(first, next int64) {
	if s.Repositioned() || s.Stopped() {
		return
	}
	for _, store := range s.registeredStores() {
		store.Processed(offsetstore.Span{Partition: s.At, First: first, Next: next}, s.SeekEpoch.Load())
	}
}

func (v storeView) SeekEpoch(p strategy.TopicPartition) uint64 {
	worker := v.member.table.Worker(p)
	if worker == nil {
		return 0
	}
	return worker.SeekEpoch.Load()
}

func (v storeView) OneByOne() bool {
	properties := v.member.delivery.properties()
	return !properties.batches && !properties.polled && !properties.marks
}

func (v storeView) Delivery(p strategy.TopicPartition) uint64 {
	worker := v.member.table.Worker(p)
	if worker == nil {
		return 0
	}
	return worker.SeekEpoch.Load() + worker.Dispatcher.Oldest().Attempt
}

func (v storeView) CheckSeek(ctx context.Context, s offsetstore.Span) error {
	return v.member.table.CheckInFlight(ctx, s.Partition, s.First, s.Next)
}

func (v storeView) Fail(err error) { v.member.fail(err) }

// Fenced ends the consumer if it is the partition's rightful owner, because only
// a new OnAssign can end that fencing.
func (v storeView) Fenced(p strategy.TopicPartition, since time.Time, err error) {
	// The other process gets failingTime to rejoin, which may move the
	// partition. A former owner is fenced too, so the coordinator must also
	// have confirmed this member's ownership since the fencing began.
	worker := v.member.table.Worker(p)
	if time.Since(since) < failingTime || !v.member.loop.ConfirmedAfter(since) || worker == nil || worker.Stopped() {
		return
	}

	v.member.fail(fmt.Errorf("consumer: this member owns %s, but another process claimed it later, "+
		"perhaps after a pause in OnAssign; restart this member to claim it again: %w", name(p), err))
}

func (v storeView) WatchPoll(check offsetstore.ReleaseCheck) {
	polled, polls := v.member.delivery.(*poller)
	if !polls {
		return
	}

	polled.mu.Lock()
	defer polled.mu.Unlock()
	if !polled.inPollLocked() && len(polled.held) > 0 {
		polled.releaseCheck = check
	}
}

func (o *offer) heldSpan() offsetstore.Span {
	return offsetstore.Span{Partition: o.At, First: o.held[0].offset, Next: o.held[len(o.held)-1].offset + 1}
}

// checkReleaseLocked runs a store's check of the held records, and reports
// whether they count as processed. Package sqlstate sets the check after it has
// refused a transaction, so that rolled-back records are not taken for
// processed. A check is set only while records are held.
func (p *poller) checkReleaseLocked(processed bool) bool {
	check := p.releaseCheck
	p.releaseCheck = nil
	if !processed {
		return false
	}

	// After a seek, its target decides what is read, so leave that partition out.
	var held []offsetstore.Span
	for _, o := range p.held {
		if !o.Repositioned() {
			held = append(held, o.heldSpan())
		}
	}

	err := check(held)
	if err == nil {
		return true
	}

	// Any partition's fail ends the whole consumer. It gets its own goroutine,
	// because it waits for the event loop, which may need the lock.
	p.failed = true
	go p.held[0].fail(err)
	return false
}
