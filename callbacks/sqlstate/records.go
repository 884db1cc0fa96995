package sqlstate

import (
	"context"
	"errors"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/offsetstore"
	"github.com/assignkit/assignkit/strategy"
)

// Records names all the records whose results a transaction has. It is a
// *consumer.Batch, a [Span], or the *consumer.Message of a handler under Run or
// of DeadLetter. Any other message is refused with callbacks.ErrMisconfigured,
// because it may stand for the records before it too. A type of your own counts
// as a Span.
type Records interface {
	At() strategy.TopicPartition
	// Offsets returns the offset of the first record and the offset after the
	// last.
	Offsets() (first, next int64)
}

// A Span is the records of a partition from offset First up to, but not
// including, Next. Use it in a Sarama handler, for a part of a batch, and for
// records that you have gathered from several deliveries.
//
// A Span is stored even after a seek. The member never moves the consumer for a
// Span, because what you have gathered would get records twice. After a
// [StoredError] or a [BehindError], drop it and go on at the error's offset Stored,
// with Seek or in a new Sarama claim. Begin the next Span at Stored, even if that
// offset has no record. If you retry or go on elsewhere, the consumer ends, and a
// restart does that for you.
//
// When you seek, drop what you have gathered too. The member cannot check that,
// because it gets the same Span either way.
type Span struct {
	Partition   strategy.TopicPartition
	First, Next int64
}

// At returns the partition.
func (s Span) At() strategy.TopicPartition { return s.Partition }

// Offsets returns First and Next.
func (s Span) Offsets() (first, next int64) { return s.First, s.Next }

// A message is a *consumer.Message, which this package cannot import.
type message interface{ Attempt() int }

// A delivered is a message or a *consumer.Batch.
type delivered interface{ Commit(context.Context) error }

// writeOf checks records, and returns their write and their partition's claim.
func (m *Member) writeOf(ctx context.Context, done Records) (*write, *claim, error) {
	if done == nil {
		return nil, nil, misconfigured("no records were given")
	}

	first, next := done.Offsets()
	if first == -1 && next == -1 { // a consumer with Config.Workers reports these offsets
		return nil, nil, errUnordered
	}
	if first < 0 || next < first {
		return nil, nil, misconfigured("invalid offset range %d to %d for %s", first, next-1, name(done.At()))
	}

	held, err := m.claimOf(done.At())
	if err != nil {
		return nil, nil, err
	}

	update := &write{Partition: held.partition, First: first, Next: next}
	switch done.(type) {
	case message:
		if held.consumer != nil && !held.consumer.OneByOne() && !offsetstore.InDeadLetter(ctx) {
			return nil, nil, errMessage
		}
	case delivered:
	default:
		update.chosen = true
	}

	if held.consumer != nil {
		update.delivery = held.consumer.Delivery(held.partition)
		update.seekEpoch = held.consumer.SeekEpoch(held.partition)
	}
	return update, held, nil
}

// refuse returns an error of writeOf so that a Poll loop does not retry forever:
// misuse ends the consumer, and a lost partition's batch is obsolete.
func (m *Member) refuse(done Records, err error) error {
	_, isDelivered := done.(delivered)
	misused, fenced := errors.Is(err, callbacks.ErrMisconfigured), errors.Is(err, ErrFenced)
	if fenced && !misused && isDelivered {
		first, next := done.Offsets()
		return obsolete{err, &StoredError{done.At(), first, next, first}}
	}

	// A Member without a first claim is fenced too, but may still get one.
	if consumer := m.consumer.Load(); misused && !fenced && consumer != nil {
		(*consumer).Fail(err)
	}
	return err
}
