package consumer

import (
	"context"
	"fmt"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/strategy"
)

// between is how long it is waited before a member that is between two generations is asked again.
const between = 10 * time.Millisecond

// TransactionOffsets returns what Sarama's AddOffsetsToTxnWithGroupMetadata is to be called with for a producer's transaction to commit
// offsets of this member's: under the name and the generation with which it has their partitions at this moment. Once the group
// is in another generation, or has put the member out, its coordinator refuses them, and the transaction has to be aborted. So old answers
// do no harm, and where one is refused it is asked for another. Package transact does all of that.
//
// An error is a [*callbacks.CommitError] where some of the partitions are not the member's, with [ErrNotOwned] for each; then nothing
// is returned for the others either. In a rebalance it waits for the assignment; if ctx ends meanwhile, the error is ctx's. It is
// [ErrNotRunning] where the consumer does not run. It may be called in handlers and callbacks.
func (c *Consumer) TransactionOffsets(ctx context.Context, offsets map[strategy.TopicPartition]callbacks.Offset) (map[string][]*sarama.PartitionOffsetMetadata, *sarama.ConsumerGroupMetadata, error) {
	d, err := c.running()
	if err != nil {
		return nil, nil, err
	}
	for {
		claim, err := ask(ctx, d, func() (*claim, error) { return d.claim(offsets) })
		if err != nil {
			return nil, nil, err
		}
		if claim != nil {
			return claim.offsets, claim.group, nil
		}
		select {
		case <-time.After(between):
		case <-ctx.Done():
			return nil, nil, context.Cause(ctx)
		}
	}
}

// A claim is who says which offsets.
type claim struct {
	group   *sarama.ConsumerGroupMetadata
	offsets map[string][]*sarama.PartitionOffsetMetadata
}

// claim returns nil while the member is between two generations. It is called on the driver's goroutine, so that name, generation and what
// is owned belong together.
func (d *driver) claim(offsets map[strategy.TopicPartition]callbacks.Offset) (*claim, error) {
	failed := map[strategy.TopicPartition]error{}
	byTopic := map[string][]*sarama.PartitionOffsetMetadata{}
	for p, o := range offsets {
		next, err := d.admit(p, o)
		if err == nil && !d.machine.Owns(p) {
			err = ErrNotOwned
		}
		if err != nil {
			failed[p] = err
			continue
		}
		byTopic[p.Topic] = append(byTopic[p.Topic], &sarama.PartitionOffsetMetadata{
			Partition: p.Partition, Offset: next.Offset, LeaderEpoch: next.LeaderEpoch, Metadata: &next.Metadata,
		})
	}
	if len(failed) > 0 {
		return nil, commitFailure(failed)
	}
	member, generation, commits := d.machine.Identity()
	if !commits {
		return nil, nil
	}
	group := &sarama.ConsumerGroupMetadata{GroupID: d.cfg.Group, MemberID: member, GenerationID: generation}
	if d.cfg.InstanceID != "" {
		group.GroupInstanceID = &d.cfg.InstanceID
	}
	return &claim{group: group, offsets: byTopic}, nil
}

// Committed returns what the group has committed of partitions, whoever has them; those without an offset are missing. Offsets in
// transactions that are not finished are waited for. It asks until the coordinator has answered or ctx ends, whose error it is then, and fails
// sooner only where asking again is no use: where the user may not read the group, say. It is [ErrNotRunning] where the consumer does not run.
func (c *Consumer) Committed(ctx context.Context, partitions []strategy.TopicPartition) (map[strategy.TopicPartition]callbacks.Offset, error) {
	d, err := c.running()
	if err != nil {
		return nil, err
	}
	from, err := ask(ctx, d, func() (*groupclient.Lanes, error) { return d.lanes, nil })
	if err != nil {
		return nil, err
	}
	stored, err := from.Committed(ctx, partitions)
	if err != nil {
		return nil, fmt.Errorf("consumer: %w", err)
	}
	found := make(map[strategy.TopicPartition]callbacks.Offset, len(stored))
	for p, o := range stored {
		found[p] = callbacks.Offset{Offset: o.Offset, Metadata: o.Metadata}
	}
	return found, nil
}

// ask has f called on the driver's goroutine and returns what it does.
func ask[T any](ctx context.Context, d *driver, f func() (T, error)) (none T, err error) {
	type result struct {
		value T
		err   error
	}
	results := make(chan result, 1)
	posted := d.post(func() {
		value, err := f()
		results <- result{value, err}
	})
	if !posted {
		return none, ErrNotRunning
	}
	select {
	case r := <-results:
		return r.value, r.err
	case <-d.over:
		return none, ErrNotRunning
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}
