// Package offsetstore is what the consumer and package sqlstate tell each other
// beyond the public API.
package offsetstore

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A Span has the fields of sqlstate.Span.
type Span struct {
	Partition   strategy.TopicPartition
	First, Next int64
}

// A Store is what a consumer sees of a store. It must be comparable. Its methods
// must not block or call the consumer.
type Store interface {
	// Processed reports a delivery that a handler or a Poll loop has finished,
	// unless a seek or a revocation began meanwhile.
	Processed(records Span, seekEpoch uint64)
	// HasClaimed reports whether the store has ever claimed the partition's row.
	// The consumer tags such a partition's commits; see [ExpectRow].
	HasClaimed(p strategy.TopicPartition) bool
}

// A Consumer tells a store about the records in flight.
type Consumer interface {
	// Register adds a store, unless the consumer has it already.
	Register(s Store)

	// SeekEpoch returns a number that changes when the partition's reading has
	// moved.
	SeekEpoch(p strategy.TopicPartition) uint64
	// OneByOne reports whether each call of the handler gets one record.
	OneByOne() bool
	// Delivery returns a number that changes whenever records of the partition
	// may be delivered again: at a retry, a seek or a Poll.
	Delivery(p strategy.TopicPartition) uint64
	// CheckSeek returns an error if a seek delivers any of the records again.
	// Their results and offset must then not be stored. If that is only some of
	// them, CheckSeek also ends Run.
	CheckSeek(ctx context.Context, s Span) error
	// WatchPoll has check called before the records that the application holds
	// from Poll count as processed. It does nothing if there are none.
	WatchPoll(check ReleaseCheck)

	// Fenced reports a write that a later claim has fenced since the given time.
	// It ends the consumer if that claim is not the rightful owner's.
	Fenced(p strategy.TopicPartition, since time.Time, err error)
	// Fail ends the consumer with err.
	Fail(err error)
}

// A ReleaseCheck gets the records of a Poll, without those of repositioned
// partitions. An error leaves them unprocessed, and ends the consumer. The check
// must not block or call the consumer.
type ReleaseCheck func(held []Span) error

type deadLetterKey struct{}

// ForDeadLetter marks the context of DeadLetter, which gets one record under
// every delivery.
func ForDeadLetter(ctx context.Context) context.Context {
	return context.WithValue(ctx, deadLetterKey{}, true)
}

// InDeadLetter reports whether ctx stems from [ForDeadLetter].
func InDeadLetter(ctx context.Context) bool { return ctx.Value(deadLetterKey{}) != nil }

// A Slot holds a Consumer. callbacks.Assignment embeds one, which exports no name.
type Slot struct {
	consumer Consumer
	refusal  error
	rows     map[strategy.TopicPartition]bool
}

func (s *Slot) slot() *Slot { return s }

type assignment interface{ slot() *Slot }

type consumerKey struct{}

// Attach puts c into both arguments of OnAssign, because a wrapper may replace
// either.
func Attach(ctx context.Context, a assignment, c Consumer) context.Context {
	a.slot().consumer = c
	return context.WithValue(ctx, consumerKey{}, c)
}

// Refuse makes a store fail OnAssign with err, before it writes anything.
func Refuse(a assignment, err error) { a.slot().refusal = err }

// RefusalOf returns the error that was passed to [Refuse], or nil.
func RefusalOf(a assignment) error { return a.slot().refusal }

// ExpectRow notes that a partition's committed offset has a store's tag, so a
// row has existed for it.
func ExpectRow(a assignment, p strategy.TopicPartition) {
	slot := a.slot()
	if slot.rows == nil {
		slot.rows = map[strategy.TopicPartition]bool{}
	}
	slot.rows[p] = true
}

// ExpectsRow reports whether [ExpectRow] was called for the partition.
func ExpectsRow(a assignment, p strategy.TopicPartition) bool { return a.slot().rows[p] }

// ConsumerOf returns the consumer that has called OnAssign, or nil.
func ConsumerOf(ctx context.Context, a assignment) Consumer {
	if c := a.slot().consumer; c != nil {
		return c
	}
	c, _ := ctx.Value(consumerKey{}).(Consumer)
	return c
}
