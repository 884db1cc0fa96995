package saramawrap

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/resume"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/task"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A listing holds the outcome of a lookup. A partition in failed has failed,
// even if an earlier request has put it into found.
type listing struct {
	found   map[strategy.TopicPartition]int64
	written map[strategy.TopicPartition]time.Time // of the records that a search by time has found
	failed  map[strategy.TopicPartition]error
}

func newListing() listing {
	return listing{host.Offsets{}, map[strategy.TopicPartition]time.Time{}, host.Failures{}}
}

// result returns the offsets that were found, and the errors of the others.
func (l listing) result() (map[strategy.TopicPartition]int64, error) {
	var errs []error
	for _, p := range slices.SortedFunc(maps.Keys(l.failed), strategy.TopicPartition.Compare) {
		delete(l.found, p)
		errs = append(errs, &callbacks.PartitionError{Op: "list the offset of", Partition: p, Err: l.failed[p]})
	}
	return l.found, errors.Join(errs...)
}

// listOffsets implements [callbacks.Assignment.ListOffsets]. It returns the
// offsets that it has found even with an error.
func (b brokers) listOffsets(
	ctx context.Context, partitions []strategy.TopicPartition, at callbacks.Start,
) (map[strategy.TopicPartition]int64, error) {
	return b.list(ctx, partitions, at).result()
}

// search is a [resume.SearchFunc]. It limits how long a slow leader holds up the
// other partitions.
func (b brokers) search(
	ctx context.Context, partitions []strategy.TopicPartition, since time.Time,
) (map[strategy.TopicPartition]resume.Record, error) {
	// A search takes two requests. Within a session, each waits for an idle fetch
	// on its connection, or for two if the next fetch gets there first.
	ctx, cancel := context.WithTimeout(ctx, checkTimeout+4*b.client.Config().Consumer.MaxWaitTime)
	defer cancel()
	l := b.list(ctx, partitions, callbacks.Start{From: callbacks.FromTimestamp, Time: since})

	offsets, err := l.result()
	records := map[strategy.TopicPartition]resume.Record{}
	for p, offset := range offsets {
		records[p] = resume.Record{Offset: offset, Time: l.written[p]}
	}
	return records, err
}

// list is lookUp with retries, of which it makes as many as Sarama does in its
// own lookups.
func (b brokers) list(ctx context.Context, partitions []strategy.TopicPartition, at callbacks.Start) listing {
	l, retries := newListing(), b.client.Config().Metadata.Retry
	partitions = slices.SortedFunc(slices.Values(partitions), strategy.TopicPartition.Compare)
	for left := retries.Max; ; left-- {
		b.lookUp(ctx, partitions, at, l)
		partitions = slices.DeleteFunc(partitions, func(p strategy.TopicPartition) bool {
			return l.failed[p] == nil || transport.Lasts(l.failed[p])
		})
		if len(partitions) == 0 || ctx.Err() != nil {
			return l
		}

		// The leaders may have moved. The next attempt shows whether this has
		// worked.
		topics := partitionlist.NamesOf(partitions)
		_, _ = guard.Await(ctx, func() (any, error) { return nil, b.client.RefreshMetadata(topics...) })
		if left <= 0 || !wait.Sleep(ctx, retries.Backoff) {
			return l
		}
	}
}

// lookUp asks each partition's leader once for the offset that at stands for,
// and puts the outcome into l. It asks all leaders at once, so that a slow one
// delays no other. If ctx ends, the requests go on, and their partitions fail.
func (b brokers) lookUp(ctx context.Context, partitions []strategy.TopicPartition, at callbacks.Start, l listing) {
	byLeader := map[*sarama.Broker][]strategy.TopicPartition{}
	for _, p := range partitions {
		delete(l.failed, p)
		leader, err := guard.Await(ctx, func() (*sarama.Broker, error) { return b.client.Leader(p.Topic, p.Partition) })
		if err != nil {
			l.failed[p] = err
			continue
		}
		byLeader[leader] = append(byLeader[leader], p)
	}

	asking := map[*sarama.Broker]*task.Task[listing]{}
	for leader, led := range byLeader {
		asking[leader] = task.Start(guard.ErrExited, func() (listing, error) { return b.askFor(leader, led, at), nil })
	}
	for leader, asked := range asking {
		if !asked.Wait(ctx.Done()) {
			for _, p := range byLeader[leader] {
				l.failed[p] = context.Cause(ctx)
			}
			continue
		}
		maps.Copy(l.found, asked.Value.found)
		maps.Copy(l.written, asked.Value.written)
		maps.Copy(l.failed, asked.Value.failed)
	}
}

// askFor asks one leader for the offsets that at stands for.
func (b brokers) askFor(leader *sarama.Broker, led []strategy.TopicPartition, at callbacks.Start) listing {
	l := newListing()
	switch at.From {
	case callbacks.FromEarliest:
		b.askLeader(leader, led, sarama.OffsetOldest, l)
	case callbacks.FromTimestamp:
		// A search that finds no record leaves the log's end. Asking for the end
		// afterwards could skip the records that were written in between.
		b.askLeader(leader, led, sarama.OffsetNewest, l)
		b.askLeader(leader, led, max(0, at.Time.UnixMilli()), l) // negative times have special meanings
	default:
		b.askLeader(leader, led, sarama.OffsetNewest, l)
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
			if timestamp >= 0 {
				l.written[p] = time.UnixMilli(block.Timestamp)
			}
		case timestamp < 0: // only a search may find nothing
			l.failed[p] = sarama.ErrOffsetNotAvailable
		}
	}
}
