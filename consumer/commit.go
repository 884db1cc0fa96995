package consumer

import (
	"context"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// Commit commits offsets, and waits for the coordinator's response or the end of
// ctx. Each offset is that of the next record to process. Handlers and callbacks
// may call it; OnRevoke has its own Commit.
//
// If some partitions fail, the error is a [*callbacks.CommitError] that names
// them, and the others are committed. If the error is that of ctx, the offsets may
// or may not have been committed.
//
//   - A commit waits out a rebalance or an unavailable coordinator.
//   - An offset that is not above an earlier commit of this ownership succeeds
//     and changes nothing, unless it is the first since a [Consumer.Seek].
//   - A commit that was requested before a seek, and not sent by then, fails
//     with [ErrSought]. A reset to a lower offset counts as a seek.
//   - An offset below the one at which the member resumed is left over from an
//     earlier ownership. It fails with [ErrNotOwned].
//   - An offset is moved past the offsets without records that follow it, such
//     as transaction markers, so that the group's lag reaches 0.
func (c *Consumer) Commit(ctx context.Context, offsets map[strategy.TopicPartition]callbacks.Offset) error {
	m, err := c.running()
	if err != nil {
		return err
	}
	return m.committer.Commit(ctx, offsets)
}

// CommitAsync is [Consumer.Commit] without waiting. It calls done, which may be
// nil, once with the result. Those calls run one at a time on a goroutine of the
// consumer, in the order of the responses, and must not block.
//
// If the consumer stops before the response, the error is [ErrNotRunning]. If it
// is not running, done gets that error before CommitAsync returns.
func (c *Consumer) CommitAsync(offsets map[strategy.TopicPartition]callbacks.Offset, done func(error)) {
	if done == nil {
		done = func(error) {}
	}
	m, err := c.running()
	if err != nil {
		done(err)
		return
	}
	m.committer.CommitAsync(offsets, func(err error) {
		if !m.events.add(func() { done(err) }) { // Run has just ended
			done(err)
		}
	})
}
