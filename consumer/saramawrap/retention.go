package saramawrap

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// checkTimeout limits how long a slow leader holds up the other partitions.
const checkTimeout = 2 * time.Second

var earliest, latest = callbacks.Start{From: callbacks.FromEarliest}, callbacks.Start{From: callbacks.FromLatest}

// raiseToLogStarts raises the offsets that retention has removed to their log's
// start, in place. Sarama would replace them by Offsets.Initial, and so could
// skip the whole log. It returns the partitions that it could not check.
func (o *ownership) raiseToLogStarts(
	ctx context.Context, offsets map[strategy.TopicPartition]int64,
) (unchecked []strategy.TopicPartition) {
	if len(offsets) == 0 {
		return nil
	}

	logStarts, err := o.listLogStarts(ctx, slices.Collect(maps.Keys(offsets)))
	for p, start := range offsets {
		logStart, listed := logStarts[p]
		if !listed {
			unchecked = append(unchecked, p)
			continue
		}
		offsets[p] = o.raise(p, start, logStart)
	}

	if len(unchecked) > 0 {
		o.log.Warn("checking starts against the log failed; their claims will check them",
			"partitions", len(unchecked), "error", cmp.Or[error](err, sarama.ErrLeaderNotAvailable))
	}
	return unchecked
}

// listLogStarts returns the logs' start offsets. It leaves out partitions whose
// leaders are missing or slow, as those would hold up the whole session.
func (o *ownership) listLogStarts(
	ctx context.Context, partitions []strategy.TopicPartition,
) (map[strategy.TopicPartition]int64, error) {
	if o.brokers.attached {
		o.refreshLeaders(ctx)
	}
	led := o.brokers.withLeaders(partitions)

	// Without ResetInvalidOffsets, a claim before the log never opens, so it
	// cannot check its own start. Then the lookup is worth its retries.
	if !o.config.Consumer.Group.ResetInvalidOffsets {
		return o.brokers.listOffsets(ctx, led, earliest)
	}

	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	return o.brokers.listOnce(ctx, led, earliest)
}

// refreshLeaders refreshes an attachment's metadata, as Sarama's Consume does
// for the group's own client. It ignores a failure, which at worst leaves
// starts unchecked.
func (o *ownership) refreshLeaders(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	topics := slices.Collect(maps.Keys(o.session.Claims()))

	// retry only puts the time limit on a call that takes no context.
	_, _ = retry(ctx, o.config, func() (_ struct{}, repeat bool, _ error) {
		return struct{}{}, false, o.brokers.client.RefreshMetadata(topics...)
	})
}

// withLeaders removes the partitions that have no leader.
func (b brokers) withLeaders(partitions []strategy.TopicPartition) []strategy.TopicPartition {
	return slices.DeleteFunc(partitions, func(p strategy.TopicPartition) bool {
		return b.client.PartitionNotReadable(p.Topic, p.Partition)
	})
}

// isAtStart reports whether a partition's mark is still the start from
// OnAssign.
func (o *ownership) isAtStart(p strategy.TopicPartition) bool {
	start, set := o.starts[p]
	return set && start.Offset == o.marks.markOf(p.Topic, p.Partition).next.Load()
}

// raise returns the later offset, and warns if that is the log's start.
func (m *member) raise(p strategy.TopicPartition, start, logStart int64) int64 {
	if start < logStart {
		m.log.Warn("a start is before the log; reading from the log's start",
			"topic", p.Topic, "partition", p.Partition, "start", start, "offset", logStart)
	}
	return max(start, logStart)
}
