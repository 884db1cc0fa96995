package consumer

import (
	"context"
	"fmt"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/internal/leaderepoch"
	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// generationPoll is how often TransactionOffsets checks whether a rebalance has
// ended.
const generationPoll = 10 * time.Millisecond

// TransactionOffsets returns the arguments for Sarama's
// AddOffsetsToTxnWithGroupMetadata, so that a producer's transaction can commit
// this member's offsets. Package transact does this for you.
//
// The result carries the current member id and generation. If either changes,
// the coordinator rejects the offsets, and you must abort the transaction. A
// stale result therefore does no harm. Call TransactionOffsets again for each
// transaction.
//
// Sarama silently omits the member, and so turns fencing off, if the producer's
// Version is below 2.5. For Azure Event Hubs, its constructors lower Version to
// 1.0. Check it after you have created the producer.
//
// TransactionOffsets waits for the assignment during a rebalance, and while the
// member stores a start, so that the start cannot undo the transaction. It gives
// up when ctx is done. If a partition is not owned, it returns no offsets and a
// [*callbacks.CommitError] with [ErrNotOwned]. Outside Run the error is
// [ErrNotRunning]. Handlers and callbacks may call it.
//
// After the first call, the member no longer commits unchanged offsets to keep
// them from expiring. Add quiet partitions to a transaction now and then.
func (c *Consumer) TransactionOffsets(
	ctx context.Context, offsets map[strategy.TopicPartition]callbacks.Offset,
) (map[string][]*sarama.PartitionOffsetMetadata, *sarama.ConsumerGroupMetadata, error) {
	m, err := c.running()
	if err != nil {
		return nil, nil, err
	}

	// The event loop must not block, so wait here and ask it again.
	for {
		var txn txnOffsets
		if err := m.loop.Call(ctx, func() error { return txn.fill(m, offsets) }); err != nil {
			return nil, nil, err
		}
		if txn.group != nil {
			return txn.offsets, txn.group, nil
		}
		if !wait.Sleep(ctx, generationPoll) {
			return nil, nil, context.Cause(ctx)
		}
	}
}

// txnOffsets are the arguments for committing offsets in a transaction.
type txnOffsets struct {
	group   *sarama.ConsumerGroupMetadata // nil while the transaction must wait
	offsets map[string][]*sarama.PartitionOffsetMetadata
}

// fill sets the fields of t. It runs on the event loop, so that it sees a
// consistent member id, generation and ownership.
//
// If they were read apart, a partition that left and came back could be
// committed with work that another member has repeated.
func (t *txnOffsets) fill(m *member, offsets commit.Offsets) error {
	failed := commit.Failures{}
	var admitted []strategy.TopicPartition
	t.offsets = map[string][]*sarama.PartitionOffsetMetadata{}
	for p, asked := range offsets {
		checked, err := m.table.Check(p, asked)
		if err == nil && !m.loop.Owns(p) {
			err = ErrNotOwned
		}
		if err != nil {
			failed[p] = err
			continue
		}

		admitted = append(admitted, p)
		checked = leaderepoch.Tag(checked)
		t.offsets[p.Topic] = append(t.offsets[p.Topic], &sarama.PartitionOffsetMetadata{
			Partition: p.Partition, Offset: checked.Offset, LeaderEpoch: checked.LeaderEpoch,
			Metadata: &checked.Metadata,
		})
	}

	// Without failures, this returns nil and leaves t.group unset. The caller
	// then tries again until the member can commit.
	status := m.loop.Status()
	if len(failed) > 0 || !status.CanCommit {
		return failed.Err()
	}

	// The caller also waits while the member writes an offset of one of these
	// partitions, because that write could undo the transaction's.
	begun := m.commitGuard.BeginTransaction(admitted)
	if !begun {
		return nil
	}

	t.group = &sarama.ConsumerGroupMetadata{
		GroupID: m.cfg.Group, MemberID: status.MemberID, GenerationID: status.Generation,
	}
	if m.cfg.InstanceID != "" {
		t.group.GroupInstanceID = &m.cfg.InstanceID
	}
	return nil
}

// Committed returns the group's committed offsets of any partitions, owned or
// not. Partitions without a committed offset are left out. Committed waits for
// open transactions. It retries until ctx is done or a permanent error occurs,
// such as a missing ACL. Outside Run the error is [ErrNotRunning].
func (c *Consumer) Committed(
	ctx context.Context, partitions []strategy.TopicPartition,
) (map[strategy.TopicPartition]callbacks.Offset, error) {
	m, err := c.running()
	if err != nil {
		return nil, err
	}

	// The event loop starts after the first connection, so an empty call waits
	// for that.
	if err := m.loop.Call(ctx, func() error { return nil }); err != nil {
		return nil, err
	}

	stored, err := m.client.Committed(ctx, partitions)
	if err != nil {
		return nil, fmt.Errorf("consumer: %w", err)
	}

	// Hide what members store for themselves: starts, and their part of the
	// metadata.
	found := make(map[strategy.TopicPartition]callbacks.Offset, len(stored))
	for p, o := range stored {
		if _, isStart := starts.Stored(o); !isStart {
			found[p] = callbacks.Offset{Offset: o.Offset, Metadata: finished.Application(o.Metadata)}
		}
	}
	return found, nil
}
