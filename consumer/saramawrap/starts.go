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

// applyStarts turns starts into offsets, the only kind that Sarama's session takes.
// It changes none unless it finds all.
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
	o.resumeDeferred(starts, committed, given)
	unchecked := o.raiseToLogStarts(ctx, given)
	o.noteUnchecked(unchecked, given, committed)
	maps.Copy(offsets, given)

	o.starts = map[strategy.TopicPartition]callbacks.Offset{}
	for p, offset := range offsets {
		found, ok := committed[p]
		o.starts[p] = callbacks.Offset{Offset: offset, Metadata: found.Metadata}
		if ok && found.Offset == offset {
			// Sarama may have fetched an earlier commit. If not, this does nothing.
			o.session.MarkOffset(p.Topic, p.Partition, offset, found.Metadata)
			continue
		}
		o.marks.moveTo(p, o.starts[p])
	}
	return nil
}

// findStarts adds the partitions' offsets to found. It waits for their leaders
// while the session and ctx last.
func (o *ownership) findStarts(
	ctx context.Context, partitions []strategy.TopicPartition, start callbacks.Start,
	found map[strategy.TopicPartition]int64,
) error {
	live, stop := o.untilClosed(o.session.Context())
	defer stop()
	deadline, _ := ctx.Deadline()
	live, cancel := context.WithDeadline(live, deadline)
	defer cancel()

	mayPass := func(err error) bool { return !transport.Lasts(err) && !errors.Is(err, sarama.ErrClosedClient) }
	return o.persist(live, "looking up starts", mayPass, func(ctx context.Context) error {
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		listed, err := o.brokers.listOffsets(ctx, partitions, start)
		maps.Copy(found, listed)

		// Keep what was found: a later end of the log would skip records.
		partitions = slices.DeleteFunc(slices.Clone(partitions), func(p strategy.TopicPartition) bool {
			_, ok := listed[p]
			return ok
		})
		return err
	})
}
