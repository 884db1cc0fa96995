package saramawrap

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

// A listing holds the outcome of a lookup. A partition in failed has failed,
// even if an earlier request has put it into found.
type listing struct {
	found  map[strategy.TopicPartition]int64
	failed map[strategy.TopicPartition]error
}

// listOffsets implements [callbacks.Assignment.ListOffsets]. While some
// partition has a retriable error, it repeats the lookup; see [retry]. It
// returns the offsets that it has found even with an error.
func (b brokers) listOffsets(
	ctx context.Context, partitions []strategy.TopicPartition, at callbacks.Start,
) (map[strategy.TopicPartition]int64, error) {
	l, cause := retry(ctx, b.client.Config(), func() (listing, bool, error) {
		l := b.lookUp(partitions, at)
		var topics []string
		for p, err := range l.failed {
			if !transport.Lasts(err) { // a retry may succeed
				topics = append(topics, p.Topic)
			}
		}

		// The leaders may have moved.
		if len(topics) > 0 {
			slices.Sort(topics)
			_ = b.client.RefreshMetadata(slices.Compact(topics)...) // the next attempt shows whether it has worked
		}
		return l, len(topics) > 0, nil
	})
	return l.result(partitions, cause)
}

// listOnce is listOffsets without retries.
func (b brokers) listOnce(
	ctx context.Context, partitions []strategy.TopicPartition, at callbacks.Start,
) (map[strategy.TopicPartition]int64, error) {
	l, cause := retry(ctx, b.client.Config(), func() (listing, bool, error) {
		return b.lookUp(partitions, at), false, nil
	})
	return l.result(partitions, cause)
}

// result returns the offsets that were found. If cause is set, the lookup was
// cut short, and all partitions fail with it.
func (l listing) result(partitions []strategy.TopicPartition, cause error) (map[strategy.TopicPartition]int64, error) {
	var errs []error
	for _, p := range partitions {
		if err := cmp.Or(cause, l.failed[p]); err != nil {
			delete(l.found, p)
			errs = append(errs, &callbacks.PartitionError{Op: "list the offset of", Partition: p, Err: err})
		}
	}
	return l.found, errors.Join(errs...)
}

// lookUp asks each partition's leader once for the offset that at stands for.
func (b brokers) lookUp(partitions []strategy.TopicPartition, at callbacks.Start) listing {
	l := listing{map[strategy.TopicPartition]int64{}, map[strategy.TopicPartition]error{}}
	byLeader := map[*sarama.Broker][]strategy.TopicPartition{}
	for _, p := range partitions {
		leader, err := b.client.Leader(p.Topic, p.Partition)
		if err != nil {
			l.failed[p] = err
			continue
		}
		byLeader[leader] = append(byLeader[leader], p)
	}

	for leader, led := range byLeader {
		switch at.From {
		case callbacks.FromEarliest:
			b.askLeader(leader, led, sarama.OffsetOldest, l)
		case callbacks.FromTimestamp:
			// A search that finds no record leaves the log's end. Asking for
			// the end afterwards could skip the records that were written in
			// between.
			b.askLeader(leader, led, sarama.OffsetNewest, l)
			b.askLeader(leader, led, max(0, at.Time.UnixMilli()), l) // negative times have special meanings
		default:
			b.askLeader(leader, led, sarama.OffsetNewest, l)
		}
	}
	return l
}

// askLeader adds the results of one ListOffsets request to l. If a search by
// time finds no record, the partition's entry in l stays as it is.
func (b brokers) askLeader(leader *sarama.Broker, partitions []strategy.TopicPartition, timestamp int64, l listing) {
	config := b.client.Config()
	request := sarama.NewOffsetRequest(config.Version)
	request.IsolationLevel = config.Consumer.IsolationLevel
	for _, p := range partitions {
		request.AddBlock(p.Topic, p.Partition, timestamp, 1)
	}

	response, err := leader.GetAvailableOffsets(request)
	if err != nil {
		_ = leader.Close() // stop Sarama from reusing the broken connection
		for _, p := range partitions {
			l.failed[p] = cmp.Or(l.failed[p], err)
		}
		return
	}

	for _, p := range partitions {
		switch block := response.GetBlock(p.Topic, p.Partition); {
		case block == nil:
			l.failed[p] = sarama.ErrIncompleteResponse
		case block.Err != sarama.ErrNoError:
			l.failed[p] = block.Err
		case block.Offset >= 0:
			l.found[p] = block.Offset
		case timestamp < 0: // only a search may find nothing
			l.failed[p] = sarama.ErrOffsetNotAvailable
		}
	}
}
