package sqlstate

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// A Member is what one consumer has of a [Store]. It is the consumer's callbacks, alone or in a [callbacks.Chain], in which it stands before those that use
// what it has loaded; and handlers write through it. It is safe for concurrent use, and made by [Store.Member].
type Member struct {
	store *Store

	mu     sync.RWMutex
	group  string
	claims map[strategy.TopicPartition]*claim
}

var _ callbacks.Callbacks = (*Member)(nil)

// A Claim is what a member knows of a partition that it has.
type Claim struct {
	// Epoch counts the claims of the partition, from 1. It never goes back, so that it can fence what is kept elsewhere, too.
	Epoch int64
	Next  int64  // offset of the next record to process, -1 if the store has none: as it was at assignment, or as [Member.Do] has written it since
	State []byte // likewise; nil if there is none. It must not be changed
}

// Claim returns what is known of a partition, and whether the member has it.
func (m *Member) Claim(p strategy.TopicPartition) (Claim, bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	c := m.claims[p]
	if c == nil {
		return Claim{}, false
	}
	return c.Claim, true
}

// held returns the group and the claim of a partition.
func (m *Member) held(p strategy.TopicPartition) (group string, c *claim, err error) {
	if !m.store.keeps(p.Topic) {
		return "", nil, fmt.Errorf("sqlstate: the store does not keep topic %s; Config.Topics has %q", p.Topic, m.store.cfg.Topics)
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	if c = m.claims[p]; c == nil {
		return "", nil, &FencedError{Partition: p}
	}
	return m.group, c, nil
}

// Revoked forgets partitions: what handlers write from now on is refused. There is nothing to save, as all that was processed is stored.
func (m *Member) Revoked(_ context.Context, r *callbacks.Revocation) error {
	m.drop(r.Removed)
	return nil
}

// Lost forgets partitions, as Revoked does. Of those that do not exist any more it removes the offsets, which say nothing about a topic that is
// made anew by the same name. Their state stays, for the application to decide about.
func (m *Member) Lost(ctx context.Context, l *callbacks.Loss) error {
	group, gone := m.drop(l.Removed)
	if l.Reason != callbacks.LossDeleted || len(gone) == 0 {
		return nil
	}
	err := m.store.transact(ctx, func(tx *sql.Tx) error {
		for p := range callbacks.Each(l.Removed) {
			if c := gone[p]; c != nil {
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

// drop removes claims and returns them.
func (m *Member) drop(list []strategy.TopicPartitions) (group string, gone map[strategy.TopicPartition]*claim) {
	m.mu.Lock()
	defer m.mu.Unlock()
	gone = map[strategy.TopicPartition]*claim{}
	for p := range callbacks.Each(list) {
		if c := m.claims[p]; c != nil {
			gone[p] = c
			delete(m.claims, p)
		}
	}
	return m.group, gone
}

// Rewind sets the stored offset of a partition, also to a lower one, for records that are to be processed again. It says nothing to the consumer, which
// reads from there when it is told to, or at its next assignment.
func (m *Member) Rewind(ctx context.Context, p strategy.TopicPartition, next int64) error {
	group, c, err := m.held(p)
	if err == nil && next < 0 {
		err = fmt.Errorf("sqlstate: rewinding %s to %d, which is no offset", name(p), next)
	}
	if err != nil {
		return err
	}
	err = m.store.transact(ctx, func(tx *sql.Tx) error {
		n, err := affected(tx.ExecContext(ctx, m.store.sql.rewind, group, p.Topic, p.Partition, c.Epoch, next))
		if err == nil && n == 0 {
			err = m.store.refused(ctx, tx, &write{Span: Span{Partition: p}, group: group, claim: c})
		}
		return err
	})
	if err != nil {
		if errors.Is(err, ErrFenced) {
			return err
		}
		return fmt.Errorf("sqlstate: rewinding %s to %d: %w", name(p), next, err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	c.Next, c.progress = next, progress{floor: next}
	return nil
}

// kept returns a claim's state, which is not to be changed.
func (m *Member) kept(c *claim) []byte {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return c.State
}
