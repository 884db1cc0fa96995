package sqlstate

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/owner"
	"github.com/assignkit/assignkit/strategy"
)

// A Member is one consumer's handle on a [Store]. Create it with [Store.Member]
// and use it as the consumer's callbacks. In a [callbacks.Chain], put the
// Member before any callbacks that need the stored state. Handlers write to the
// store through the Member. A Member is safe for concurrent use, but serves
// only one consumer.
//
// # Special cases
//
//   - A partition without a stored offset starts as [Config.Start] says. If
//     that needs Kafka's committed offset and Kafka refuses to return it,
//     OnAssign fails.
//   - Run ends with [callbacks.ErrMisconfigured] if the consumer has Workers,
//     lacks the Member in its Callbacks, or writes a topic outside
//     [Config.Topics]. Package saramawrap refuses a Member likewise.
//   - If saving state at a revocation fails, the next owner processes the
//     records again.
//   - If the log is truncated at a known offset, the stored offset moves back
//     to it. Results and state are kept.
//   - Noticing a recreated topic needs Kafka 2.8 and a stored topic id. The ids
//     are in the column "member". To keep offsets when you switch to a copy of
//     a topic, stop the group and set that column to the empty string. If a row
//     has a topic id but no cluster id, a new topic id ends Run too.
//   - If the database loses a claim, its member restores it, unless another
//     member has claimed the row since. In PostgreSQL, the column "member" has
//     each claim's time in UTC for that. A row without it is compared by
//     claimed_at, which is right only if both sessions had the same time zone.
//   - Only Do and Tx store offsets. So a dead-lettered or skipped record is
//     redelivered when its partition moves, unless a later record was stored.
//     To prevent that, call Do in DeadLetter too.
//   - Tx seeks and returns a *StoredError if any record is already stored, so
//     call it before inserts with a unique constraint. If you roll back records
//     and skip them, they look like lost commits and are delivered once more.
//   - If you pass a Span by value with state, sqlstate does not seek after lost
//     commits, because your state may be in memory. Reload the state and seek,
//     or restart. With other records, also a *Span, it seeks, and you must
//     reload the state; see [Member.TxState].
type Member struct {
	store *Store

	mu     sync.RWMutex
	group  string
	claims map[strategy.TopicPartition]*claim
}

var _ callbacks.Callbacks = (*Member)(nil)

// A Claim is a member's view of a partition that it owns.
type Claim struct {
	// Epoch counts how often a member has taken ownership of the partition,
	// starting at 1. It never decreases, so it can also fence writes to other
	// systems.
	Epoch int64
	// Next is the offset of the next record to process, or -1 if the store has
	// none. It is read at assignment and updated by [Member.Do]. It lags behind
	// Tx and TxState, whose commits the member does not see.
	Next int64
	// State is the stored state, or nil if there is none. It is read and
	// updated like Next. It must not be modified.
	State []byte
}

// Claim returns the member's claim on a partition, and reports whether it has
// one. A call counts as reloading the state; see [Member.TxState].
func (m *Member) Claim(p strategy.TopicPartition) (Claim, bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	c := m.claims[p]
	if c == nil {
		return Claim{}, false
	}

	c.stateUnread.Store(false)
	return c.Claim, true
}

// claimOf returns the group and the claim of a partition. It fails if the
// member has no such claim.
func (m *Member) claimOf(partition strategy.TopicPartition) (group string, held *claim, err error) {
	if !m.store.keeps(partition.Topic) {
		return "", nil, misconfigured("the store does not manage topic %s; Config.Topics is %q",
			partition.Topic, m.store.cfg.Topics)
	}

	m.mu.RLock()
	defer m.mu.RUnlock()

	// The map is nil until the first successful claim.
	if m.claims == nil {
		return "", nil, misconfigured("the member was never assigned a partition; pass it to Config.Callbacks: %w",
			&FencedError{Partition: partition})
	}

	held = m.claims[partition]
	if held == nil {
		return "", nil, &FencedError{Partition: partition}
	}
	return m.group, held, nil
}

// Revoked drops the claims on the revoked partitions, so later writes for them
// are rejected. It saves nothing, because all processed records are already
// stored.
func (m *Member) Revoked(ctx context.Context, r *callbacks.Revocation) error {
	m.drop(r.Removed, owner.Of(ctx, r.Group))
	return nil
}

// Lost drops the claims on the lost partitions, as Revoked does. For deleted
// partitions it also removes the stored offsets, which would be wrong for a
// recreated topic. It keeps their state, which the application may delete.
func (m *Member) Lost(ctx context.Context, loss *callbacks.Loss) error {
	group, dropped := m.drop(loss.Removed, owner.Of(ctx, loss.Group))
	if loss.Reason != callbacks.LossDeleted || len(dropped) == 0 {
		return nil
	}

	err := m.store.transact(ctx, func(tx *sql.Tx) error {
		for p := range callbacks.Each(loss.Removed) {
			if c := dropped[p]; c != nil {
				if _, err := tx.ExecContext(ctx, m.store.sql.erase, group, p.Topic, p.Partition, c.Epoch); err != nil {
					return &callbacks.PartitionError{Op: "remove the offset of", Partition: p, Err: err}
				}
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("sqlstate: %w", err)
	}
	return nil
}

// drop removes claims and returns them. It keeps those of another consumer that
// is still running. If two consumers share the Member by mistake, the second
// gets OnRevoke even though its OnAssign was refused.
func (m *Member) drop(
	list []strategy.TopicPartitions, caller owner.ID,
) (group string, dropped map[strategy.TopicPartition]*claim) {
	m.mu.Lock()
	defer m.mu.Unlock()

	dropped = map[strategy.TopicPartition]*claim{}
	for p := range callbacks.Each(list) {
		if c := m.claims[p]; c != nil && (c.claimant.HasEnded() || !c.claimant.Differs(caller)) {
			dropped[p] = c
			delete(m.claims, p)
		}
	}
	return m.group, dropped
}

// Rewind sets the stored offset of a partition, even to a lower value, so that
// records can be processed again. Rewind does not move the consumer. The
// consumer reads from the new offset only after you call Seek, or at its next
// assignment. Outside a handler, call Pause, Seek, Rewind and Resume in that
// order, so that a batch in flight cannot undo the change. A loop that gathers
// several Polls must drop the partition's earlier batches itself: they are no
// longer in flight, so storing them would undo it.
func (m *Member) Rewind(ctx context.Context, partition strategy.TopicPartition, next int64) error {
	group, held, err := m.claimOf(partition)
	if err == nil && next < 0 {
		err = fmt.Errorf("sqlstate: cannot rewind %s to negative offset %d", name(partition), next)
	}
	if err != nil {
		return err
	}

	// The update matches no row if the member's epoch is no longer the stored
	// one.
	err = m.store.transact(ctx, func(tx *sql.Tx) error {
		updated, err := rowsAffected(tx.ExecContext(ctx, m.store.sql.rewind,
			group, partition.Topic, partition.Partition, held.Epoch, next))
		if err == nil && updated == 0 {
			err = m.store.explainRejection(ctx, tx, &write{Span: Span{Partition: partition}, group: group, claim: held})
		}
		return err
	})
	if err != nil {
		if errors.Is(err, ErrFenced) {
			return err
		}
		return fmt.Errorf("sqlstate: rewinding %s to %d: %w", name(partition), next, err)
	}

	// Forget earlier writes, or the next one would take the lower offset for
	// lost commits.
	m.mu.Lock()
	defer m.mu.Unlock()
	held.Next = next
	held.progress = progress{floor: next}
	return nil
}

// stateOf returns a claim's state. The caller must not modify it.
func (m *Member) stateOf(c *claim) []byte {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return c.State
}
