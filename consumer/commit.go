package consumer

import (
	"context"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// Commit commits offsets, each that of the next record to process, and waits until the coordinator has answered or ctx ends. An error is a
// [*callbacks.CommitError] with an error for each partition that failed, such as [ErrNotOwned]; those of the others are committed. Or it
// is ctx's: then the offsets may have been committed or not.
//
// A commit that meets a rebalance or a coordinator that is away waits for its end. An offset that is not higher than one committed since
// the member has the partition is answered with success and changes nothing, unless it is the first since a [Consumer.Seek]. One that was asked for
// before a seek, and has not been sent by then, is refused with [ErrSought]. A
// reset to a lower offset counts as a seek. An offset below the committed one at
// which the member resumed is left over from an earlier ownership, and is refused
// with [ErrNotOwned].
//
// An offset is moved past any offsets without records that follow it, such as a
// transaction's marker, so that the group's lag reaches 0.
//
// It returns at once if there is nothing to commit. In a callback it commits as in a handler; OnRevoke has a Commit of its own.
func (c *Consumer) Commit(ctx context.Context, offsets map[strategy.TopicPartition]callbacks.Offset) error {
	m, err := c.running()
	if err != nil {
		return err
	}
	return m.committer.Commit(ctx, offsets)
}

// CommitAsync commits offsets as [Consumer.Commit] does and returns at once. done, which may be nil, is called once with the result, on a
// goroutine of the consumer's, for one commit after another in the order of their answers; it must not block. If the consumer ends before there is
// an answer, the error is [ErrNotRunning]; so it is if the consumer does not run, and then done is called before CommitAsync returns.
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
