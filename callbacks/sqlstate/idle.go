// This file finds lost commits in partitions that have no write to notice them.

package sqlstate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// idleInterval is how often a member compares its claims with their rows.
const idleInterval = 30 * time.Second

// runningClaims returns the claims of a consumer that is still running. The
// caller must hold m.mu.
func (m *Member) runningClaims() (running []*claim) {
	for _, held := range m.claims {
		if held.consumer != nil && !held.claimant.HasEnded() {
			running = append(running, held)
		}
	}
	return running
}

// scheduleIdleCheck starts the timer, unless it is running or has nothing to
// check. The caller must hold m.mu.
func (m *Member) scheduleIdleCheck() {
	if m.checksIdle || len(m.runningClaims()) == 0 {
		return
	}

	m.checksIdle = true
	time.AfterFunc(idleInterval, func() {
		m.checkIdle()

		m.mu.Lock()
		defer m.mu.Unlock()
		m.checksIdle = false
		m.scheduleIdleCheck()
	})
}

// checkIdle has lost records read again, before Kafka deletes them. If the
// database is unavailable, the next check does that.
func (m *Member) checkIdle() {
	m.mu.RLock()
	claims := m.runningClaims()
	m.mu.RUnlock()
	if len(claims) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), defaultTimeout)
	defer cancel()
	offsets, err := m.store.readOffsets(ctx, claims[0].group)
	if err != nil {
		return
	}

	// A write since the query looks the same, so each row is read again.
	for _, held := range claims {
		if offsets[held.partition] < held.next.Load() {
			m.recoverIdle(ctx, held)
		}
	}
}

// recoverIdle moves the consumer back to a row that has lost commits, or ends
// it.
func (m *Member) recoverIdle(ctx context.Context, held *claim) {
	select {
	case held.turn <- struct{}{}:
		defer held.unlock()
	default:
		return // the partition is not idle
	}
	if current, _ := m.claimOf(held.partition); current != held || held.failure != nil {
		return
	}

	stored, err := m.store.readRow(ctx, held)
	if err != nil || stored.next >= held.next.Load() {
		return
	}

	// No call is there to tell the application, so only a seek can help.
	err = m.reconcile(held, stored, !held.hasSpans)
	if held.warned && held.failure == nil && !errors.Is(err, callbacks.ErrRepositioned) {
		_ = held.fail(fmt.Errorf("%w, and the partition is idle", err)) // the consumer returns it
	}
}

// readOffsets returns a group's stored offsets, without waiting for writers.
func (s *Store) readOffsets(ctx context.Context, group string) (map[strategy.TopicPartition]int64, error) {
	rows, err := s.db.QueryContext(ctx, s.sql.positions, group)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }() // rows.Err reports errors

	offsets := map[strategy.TopicPartition]int64{}
	for rows.Next() {
		var partition strategy.TopicPartition
		var next int64
		if err := rows.Scan(&partition.Topic, &partition.Partition, &next); err != nil {
			return nil, err
		}
		offsets[partition] = next
	}
	return offsets, rows.Err()
}
