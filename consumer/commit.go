package consumer

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/internal/leaderepoch"
	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/internal/kafka/nullable"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// Commit commits offsets, and waits until the coordinator responds or ctx is
// done. Each offset is that of the next record to process. Handlers and
// callbacks may call Commit. OnRevoke can also use
// [callbacks.Revocation.Commit].
//
// If some partitions fail, the error is a [*callbacks.CommitError] that names
// them, and the others are committed. If Commit returns ctx's error, the
// offsets may or may not have been committed.
//
//   - During a rebalance or a coordinator outage, a commit waits until it can
//     be sent.
//   - A commit succeeds but changes nothing if the member has committed a higher
//     offset since it was assigned the partition. The member logs a warning.
//     The first commit after [Consumer.Seek] is an exception.
//   - A commit of the same offset stores its metadata.
//   - A commit fails with [ErrSought] if a seek happens before the commit is
//     sent. A reset to a lower offset counts as a seek.
//   - A commit fails with [ErrNotOwned] if its offset is lower than the offset
//     at which the member resumed the partition. Such an offset is left over
//     from an earlier assignment.
//   - With [Config.Workers], offset n counts only record n-1 as processed. If an
//     earlier record is unfinished, its offset is committed instead.
//   - If the following offsets hold no records, as with transaction markers,
//     the consumer commits past them. This lets the group's lag reach 0.
//
// With [CommitManual], the consumer commits past such offsets only after your
// first commit for the partition.
//
// A commit above 512 KiB is split, to fit the broker's message.max.bytes. Its
// partitions can then succeed or fail separately.
//
// Under KIP-848, the broker would accept a commit for another member's
// partition. The consumer therefore fails it with ErrNotOwned.
func (c *Consumer) Commit(ctx context.Context, offsets map[strategy.TopicPartition]callbacks.Offset) error {
	m, err := c.running()
	if err != nil {
		return err
	}

	err = m.committer.Commit(ctx, offsets)
	return m.commitResult(offsets, err)
}

// CommitAsync is [Consumer.Commit] without waiting. Unless done is nil, the
// consumer calls it once with the result. The done functions run one at a time
// on a goroutine of the consumer, in the order of the responses. They must not
// block.
//
// If the consumer stops before the response, the error is [ErrNotRunning]. If
// the consumer is not running, done gets that error before CommitAsync returns.
func (c *Consumer) CommitAsync(offsets map[strategy.TopicPartition]callbacks.Offset, done func(error)) {
	if done == nil {
		done = func(error) {}
	}

	current, err := c.running()
	if err != nil {
		done(err)
		return
	}

	offsets = maps.Clone(offsets) // the caller may reuse its map
	current.committer.CommitAsync(offsets, func(err error) {
		err = current.commitResult(offsets, err)
		queued := current.events.add(func() { done(err) })
		if !queued { // Run has just ended
			done(err)
		}
	})
}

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
// member stores a start offset, so that the start offset cannot undo the
// transaction. It gives up when ctx is done. If a partition is not owned, it
// returns no offsets and a [*callbacks.CommitError] with [ErrNotOwned]. Outside
// Run the error is [ErrNotRunning]. Handlers and callbacks may call it.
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
		GroupInstanceID: nullable.Of(m.cfg.InstanceID),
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
