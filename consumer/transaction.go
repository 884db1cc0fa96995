package consumer

import (
	"context"
	"fmt"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// generationPoll is how often a member between two generations is asked again.
const generationPoll = 10 * time.Millisecond

// TransactionOffsets returns what Sarama's AddOffsetsToTxnWithGroupMetadata is to be called with for a producer's transaction to commit
// offsets of this member's: under the name and the generation with which it has their partitions at this moment. Once the group
// is in another generation, or has put the member out, its coordinator refuses them, and the transaction has to be aborted. So old answers
// do no harm, and where one is refused it is asked for another. Package transact does all of that.
//
// An error is a [*callbacks.CommitError] where some of the partitions are not the member's, with [ErrNotOwned] for each; then nothing
// is returned for the others either. In a rebalance it waits for the assignment; if ctx ends meanwhile, the error is ctx's. It is
// [ErrNotRunning] where the consumer does not run. It may be called in handlers and callbacks.
func (c *Consumer) TransactionOffsets(ctx context.Context, offsets map[strategy.TopicPartition]callbacks.Offset) (map[string][]*sarama.PartitionOffsetMetadata, *sarama.ConsumerGroupMetadata, error) {
	m, err := c.running()
	if err != nil {
		return nil, nil, err
	}
	for {
		var t txnOffsets
		if err := m.loop.Call(ctx, func() error { return t.fill(m, offsets) }); err != nil {
			return nil, nil, err
		}
		if t.group != nil {
			return t.offsets, t.group, nil
		}
		if !wait.Sleep(ctx, generationPoll) {
			return nil, nil, context.Cause(ctx)
		}
	}
}

// txnOffsets are the arguments for committing offsets in a transaction.
type txnOffsets struct {
	group   *sarama.ConsumerGroupMetadata // nil while the member is between two generations
	offsets map[string][]*sarama.PartitionOffsetMetadata
}

// fill runs on the event loop, so that member id, generation and ownership belong
// together.
func (t *txnOffsets) fill(m *member, offsets commit.Offsets) error {
	failed := commit.Failures{}
	t.offsets = map[string][]*sarama.PartitionOffsetMetadata{}
	for p, asked := range offsets {
		o, err := m.table.Check(p, asked)
		if err == nil && !m.loop.Owns(p) {
			err = ErrNotOwned
		}
		if err != nil {
			failed[p] = err
			continue
		}
		t.offsets[p.Topic] = append(t.offsets[p.Topic], &sarama.PartitionOffsetMetadata{
			Partition: p.Partition, Offset: o.Offset, LeaderEpoch: o.LeaderEpoch, Metadata: &o.Metadata,
		})
	}
	if s := m.loop.Status(); s.CanCommit {
		t.group = &sarama.ConsumerGroupMetadata{GroupID: m.cfg.Group, MemberID: s.MemberID, GenerationID: s.Generation}
		if m.cfg.InstanceID != "" {
			t.group.GroupInstanceID = &m.cfg.InstanceID
		}
	}
	return failed.Err()
}

// Committed returns what the group has committed of partitions, whoever has them; those without an offset are missing. Offsets in
// transactions that are not finished are waited for. It asks until the coordinator has answered or ctx ends, whose error it is then, and fails
// sooner only where asking again is no use: where the user may not read the group, say. It is [ErrNotRunning] where the consumer does not run.
func (c *Consumer) Committed(ctx context.Context, partitions []strategy.TopicPartition) (map[strategy.TopicPartition]callbacks.Offset, error) {
	m, err := c.running()
	if err != nil {
		return nil, err
	}
	if err := m.loop.Call(ctx, func() error { return nil }); err != nil { // waits for the first connection
		return nil, err
	}
	stored, err := m.client.Committed(ctx, partitions)
	if err != nil {
		return nil, fmt.Errorf("consumer: %w", err)
	}
	found := make(map[strategy.TopicPartition]callbacks.Offset, len(stored))
	for p, o := range stored {
		found[p] = callbacks.Offset{Offset: o.Offset, Metadata: o.Metadata}
	}
	return found, nil
}
