package saramawrap

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// checkTimeout limits how long a slow leader holds up the other partitions.
const checkTimeout = 2 * time.Second

var earliest = callbacks.Start{From: callbacks.FromEarliest}

// raiseToLogStarts raises the offsets that retention has removed, as Sarama may
// skip to the log's end. One that cannot be checked is left to skipsBacklog.
func (o *ownership) raiseToLogStarts(ctx context.Context, offsets map[strategy.TopicPartition]int64) {
	if len(offsets) == 0 {
		return
	}

	logStarts, err := o.listLogStarts(ctx, slices.Collect(maps.Keys(offsets)))
	if unchecked := len(offsets) - len(logStarts); unchecked > 0 {
		o.log.Warn("checking starts against the log failed; using them as they are",
			"partitions", unchecked, "error", cmp.Or[error](err, sarama.ErrLeaderNotAvailable))
	}

	for p, logStart := range logStarts {
		if offsets[p] < logStart {
			o.warnOfRetention(p, offsets[p], logStart)
			offsets[p] = logStart
		}
	}
}

// listLogStarts leaves out the partitions whose leaders do not respond at once.
func (o *ownership) listLogStarts(
	ctx context.Context, partitions []strategy.TopicPartition,
) (map[strategy.TopicPartition]int64, error) {
	led := slices.DeleteFunc(partitions, func(p strategy.TopicPartition) bool {
		return o.brokers.client.PartitionNotReadable(p.Topic, p.Partition)
	})
	if o.mustCheck.Swap(false) {
		return o.brokers.listOffsets(ctx, led, earliest)
	}

	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	return o.brokers.listOnce(ctx, led, earliest)
}

// skipsBacklog reports whether Sarama has replaced a start before the log with the
// log's end.
func (o *ownership) skipsBacklog(claim sarama.ConsumerGroupClaim) bool {
	p := strategy.TopicPartition{Topic: claim.Topic(), Partition: claim.Partition()}
	start, chosen := o.starts[p]
	if !chosen || start.Offset != o.marks.markOf(p.Topic, p.Partition).next.Load() {
		return false // the offset is not OnAssign's
	}
	return claim.InitialOffset() == sarama.OffsetNewest && start.Offset < claim.HighWaterMarkOffset()
}

// restartAtLogStart moves a claim's mark to the log's start. A claim cannot seek,
// so the caller must end the session.
func (o *ownership) restartAtLogStart(claim sarama.ConsumerGroupClaim) error {
	o.mustCheck.Store(true) // or a leader that is always slow would end every session

	ctx, cancel := context.WithTimeout(context.Background(), o.config.Consumer.Group.Session.Timeout)
	defer cancel()
	p := strategy.TopicPartition{Topic: claim.Topic(), Partition: claim.Partition()}
	start := o.starts[p]
	logStarts, err := o.brokers.listOffsets(ctx, []strategy.TopicPartition{p}, earliest)
	if err != nil {
		return fmt.Errorf("saramawrap: the start %d is before the log: %w", start.Offset, err)
	}

	o.warnOfRetention(p, start.Offset, logStarts[p])
	o.marks.moveTo(p, callbacks.Offset{Offset: logStarts[p], Metadata: start.Metadata})
	return nil
}

func (o *ownership) warnOfRetention(p strategy.TopicPartition, start, logStart int64) {
	o.log.Warn("a start is before the log; reading from the log's start",
		"topic", p.Topic, "partition", p.Partition, "start", start, "offset", logStart)
}
