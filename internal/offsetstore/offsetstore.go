// Package offsetstore is what the consumer and package sqlstate tell each other
// beyond the public API.
package offsetstore

import (
	"context"
	"errors"

	"github.com/assignkit/assignkit/strategy"
)

// ErrSuperseded matches the error of a write that a store rejects, because another
// process has claimed the partition since OnAssign.
var ErrSuperseded = errors.New("another process has claimed the partition")

// A Span has the fields of sqlstate.Span.
type Span struct {
	Partition   strategy.TopicPartition
	First, Next int64
}

// A Consumer tells a store about the records in flight.
type Consumer interface {
	// CheckSeek returns an error if a seek delivers any of the records again, and
	// the offset of the next record to process. Their results and offset must then
	// not be stored. If that is only some of them, CheckSeek also ends Run.
	CheckSeek(ctx context.Context, s Span) (resume int64, err error)
	// WatchPoll returns the records that the application holds from Poll. If there
	// are any, it has check called once, when the application releases them.
	WatchPoll(check ReleaseCheck) []Span

	// Fail ends the consumer with err.
	Fail(err error)
}

// A ReleaseCheck gets the records of a Poll, without those of repositioned
// partitions. An error leaves them unprocessed, and ends the consumer. The check
// must not block or call the consumer.
type ReleaseCheck func(held []Span, processed bool) error

// A Slot holds a Consumer. callbacks.Assignment embeds one, which exports no name.
type Slot struct {
	consumer Consumer
	refusal  error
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

// ConsumerOf returns the consumer that has called OnAssign, or nil.
func ConsumerOf(ctx context.Context, a assignment) Consumer {
	if c := a.slot().consumer; c != nil {
		return c
	}
	c, _ := ctx.Value(consumerKey{}).(Consumer)
	return c
}
