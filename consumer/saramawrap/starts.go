package saramawrap

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

// applyStarts turns the starts that OnAssign has set into offsets, the only
// kind that Sarama's session takes, and moves the marks there. Sarama commits
// its marks even if Setup fails, so applyStarts moves none unless it finds all.
func (o *ownership) applyStarts(
	ctx context.Context, starts map[strategy.TopicPartition]callbacks.Start,
	committed map[strategy.TopicPartition]callbacks.Offset,
) error {
	given := map[strategy.TopicPartition]int64{}
	lookups := map[callbacks.Start][]strategy.TopicPartition{}
	for p, start := range starts {
		switch start.From {
		case callbacks.FromCommitted:
		case callbacks.FromOffset:
			given[p] = start.Offset
		default:
			lookups[start] = append(lookups[start], p)
		}
	}

	offsets := map[strategy.TopicPartition]int64{}
	for start, partitions := range lookups {
		if err := o.findStarts(ctx, partitions, start, offsets); err != nil {
			return err
		}
	}

	// An offset that was given as a number may be before the log. One that was
	// just looked up needs no check.
	o.resumeDeferred(starts, committed, given)
	unchecked := o.raiseToLogStarts(ctx, given)
	o.noteUnchecked(unchecked, given, committed)
	maps.Copy(offsets, given)

	o.moveMarks(offsets, committed)
	return nil
}

// moveMarks has the claims open at the offsets. The commits keep their
// metadata.
func (o *ownership) moveMarks(
	offsets map[strategy.TopicPartition]int64, committed map[strategy.TopicPartition]callbacks.Offset,
) {
	o.starts = map[strategy.TopicPartition]callbacks.Offset{}
	for p, offset := range offsets {
		found, ok := committed[p]
		o.starts[p] = callbacks.Offset{Offset: offset, Metadata: found.Metadata}
		if ok && found.Offset == offset {
			// moveTo would make Sarama commit the same offset again. The mark
			// is for a commit that arrived after Sarama's fetch, and otherwise
			// does nothing.
			o.session.MarkOffset(p.Topic, p.Partition, offset, found.Metadata)
			continue
		}
		o.marks.moveTo(p, o.starts[p])
	}
}

// findStarts looks up the offsets of a start, such as the log's end, and adds
// them to found. It waits for missing leaders until the session ends, the
// member closes or ctx's deadline passes.
func (o *ownership) findStarts(
	ctx context.Context, partitions []strategy.TopicPartition, start callbacks.Start,
	found map[strategy.TopicPartition]int64,
) error {
	live, stop := o.untilClosed(o.session.Context())
	defer stop()
	deadline, _ := ctx.Deadline()
	live, cancel := context.WithDeadline(live, deadline)
	defer cancel()

	retriable := func(err error) bool { return !transport.Lasts(err) && !errors.Is(err, sarama.ErrClosedClient) }
	return o.retryWhile(live, "looking up starts", retriable, func(ctx context.Context) error {
		// retryWhile gives its first attempt a context without the deadline.
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		listed, err := o.brokers.listOffsets(ctx, partitions, start)
		maps.Copy(found, listed)

		// Retry only the missing partitions. A later end of the log would skip
		// records of the others.
		partitions = slices.DeleteFunc(slices.Clone(partitions), func(p strategy.TopicPartition) bool {
			_, ok := listed[p]
			return ok
		})
		return err
	})
}
