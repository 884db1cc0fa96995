// This file keeps state in the application's memory in step with the stored offset.

package sqlstate

import (
	"context"
	"database/sql"
	"errors"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/offsetstore"
	"github.com/assignkit/assignkit/strategy"
)

// readState is like stateOf, for state that the application gets to see.
func (m *Member) readState(c *claim) []byte {
	c.stateUnread.Store(false)
	return m.stateOf(c)
}

// checkStateRead fails if the application has not read the state since the
// member's last seek.
func (c *claim) checkStateRead(partition strategy.TopicPartition) error {
	if !c.stateUnread.Load() {
		return nil
	}

	err := misconfigured("%s was moved to its stored offset, but its state was not reloaded; "+
		"call Member.Claim or Codec.Load after callbacks.ErrRepositioned, or restart", name(partition))

	// An application that retries or ignores the error would stall forever.
	if c.consumer != nil {
		c.consumer.WatchPoll(func([]offsetstore.Span, bool) error { return err }) // its records stay unprocessed
		c.consumer.Fail(err)
	}
	return err
}

// refreshAfterSeek reads the row into the claim if the application's own seek
// has refused a TxState. The application reloads its state after any
// ErrRepositioned, but the claim lacks what TxState has stored. It returns the
// error for the application.
func (m *Member) refreshAfterSeek(ctx context.Context, update *write, refusal error) error {
	_, bySeek := errors.AsType[*seekError](refusal)
	if !bySeek || !errors.Is(refusal, callbacks.ErrRepositioned) {
		return refusal
	}

	var stored row
	err := m.store.transact(ctx, func(tx *sql.Tx) error { return m.store.readRow(ctx, tx, update, &stored) })
	if err != nil { // without ErrRepositioned, so that no outdated state is loaded
		return &readError{update.Partition, err}
	}

	// With another epoch, the next write fails or reloads the claim.
	m.mu.Lock()
	defer m.mu.Unlock()
	if stored.epoch == update.claim.Epoch {
		update.claim.Next = stored.next
		update.claim.State = stored.state
	}
	return refusal
}
