package sqlstate

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/offsetstore"
	"github.com/assignkit/assignkit/internal/owner"
	"github.com/assignkit/assignkit/strategy"
)

// A claim is a member's ownership of a partition, from assignment until
// revocation or loss. It has a copy of the row, on which each write depends.
type claim struct {
	group     string
	partition strategy.TopicPartition
	epoch     int64
	origin    int64 // the row's offset at the assignment
	member    string
	claimant  owner.ID
	seek      func(strategy.TopicPartition, callbacks.Start) error // may be nil
	consumer  offsetstore.Consumer                                 // may be nil
	unnamed   unnamedRecords

	// turn is held by the call that is using the row. It guards all fields
	// below, but next may be read without it.
	turn  chan struct{}
	next  atomic.Int64 // the row's offset; -1 if it has none
	state []byte       // the row's state

	// since begins the records that this claim has stored without a gap. They
	// end at next.
	since int64
	// unconfirmed is a write whose commit returned an error, or nil. Only the
	// row shows what became of it.
	unconfirmed *write
	// accepted is the last write for which Do returned nil, or nil.
	accepted *write
	// missing ends the records that lack results, because the row has lost them
	// or a write was refused. It is 0 once they are delivered again.
	missing int64
	// hasSpans is true once the application has passed a Span.
	hasSpans bool
	// warned is true while the application must go to the stored offset itself.
	warned bool
	// logShrank is true if the log was found to end before the row's offset.
	logShrank bool
	fencedAt  time.Time // when a write first found a later claim
	failure   error     // why the claim allows no more writes, or nil
}

// A write moves a partition's stored offset past a range of records.
type write struct {
	Span
	// chosen is true if the application has chosen the range, by passing a
	// Span. What it has gathered would get records twice after a seek.
	chosen   bool
	delivery uint64 // see [offsetstore.Consumer.Delivery]
	// seekEpoch is [offsetstore.Consumer.SeekEpoch] at the call.
	seekEpoch uint64
	state     []byte
}

// lock waits for the claim's turn. The caller must call unlock unless it fails.
func (c *claim) lock(ctx context.Context) error {
	if ctx.Err() != nil {
		return fmt.Errorf("sqlstate: waiting to write %s: %w", name(c.partition), ctx.Err())
	}

	select {
	case c.turn <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("sqlstate: waiting to write %s: %w", name(c.partition), ctx.Err())
	}

	if c.failure != nil {
		defer c.unlock()
		return c.failure
	}
	return nil
}

func (c *claim) unlock() { <-c.turn }

// confirm updates the copy of the row after a write was committed.
func (c *claim) confirm(update *write) {
	if update.First > c.next.Load() {
		c.since = update.First
	}
	c.next.Store(update.Next)
	c.state = update.state
	c.unconfirmed = nil
	c.logShrank = false
}

// restart updates the copy of the row after its offset has moved other than by a
// write. If it moved back, the records in between must be delivered again.
func (c *claim) restart(next int64, state []byte) {
	c.missing = max(c.missing, c.next.Load())
	if c.missing <= next {
		c.missing = 0
	}

	c.next.Store(next)
	c.state = state
	c.since = next
	c.unconfirmed = nil
	c.accepted = nil
}

// fail refuses all further writes, and ends the consumer. The next assignment
// starts at the row, whatever the application has in memory.
func (c *claim) fail(cause error) error {
	c.failure = unskippable{fmt.Errorf("%w; a restart continues at the stored offset", cause)}
	if c.consumer != nil {
		c.consumer.Fail(c.failure)
	}
	return c.failure
}

// The rest of this file finds handlers that may store a gathered record twice.

// unnamedRecords are those that the application has finished without a
// successful Do. It has either filtered them out, or gathered them for a later
// call. That makes no difference, unless a seek delivers some of them twice.
//
// It has its own lock, as a handler may finish while another goroutine writes.
type unnamedRecords struct {
	mu sync.Mutex
	// named ends the records for which Do last returned nil.
	named position
	// The unnamed records since then lie from first to end, which is zero if
	// there are none.
	first    int64
	end      position
	repeated bool // a seek has led back among or before them
}

// A position is an offset, with the seek epoch in which it was read.
type position struct {
	seekEpoch uint64
	next      int64
}

// restart forgets the unnamed records, which the application no longer holds.
func (u *unnamedRecords) restart(named position) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.named = named
	u.end = position{}
	u.repeated = false
}

// noteProcessed records that the application has finished a delivery.
func (u *unnamedRecords) noteProcessed(records offsetstore.Span, seekEpoch uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.named.seekEpoch == seekEpoch && records.First < u.named.next {
		return
	}

	if u.end.next == 0 {
		u.first = records.First
	}
	u.repeated = u.repeated || records.First < u.end.next
	u.end = position{seekEpoch, records.Next}
}

// check fails if a write may have the results of a record that is stored, that
// came twice, or that will come again. A Span says itself what it has.
func (u *unnamedRecords) check(update *write, stored int64) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if update.chosen || u.end.next == 0 {
		return nil
	}

	comeAgain := update.First < u.end.next && update.seekEpoch != u.end.seekEpoch
	if u.first >= stored && !u.repeated && !comeAgain {
		return nil
	}
	return fmt.Errorf("sqlstate: records of %s that the handler finished without Do could count twice, as after "+
		"a seek back; call Do for filtered records too, and pass gathered ones as a Span", name(update.Partition))
}
