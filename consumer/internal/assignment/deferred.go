package assignment

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A task is the work of assigning some partitions. Assign defers the partitions
// that it cannot finish, so that other assignment changes do not wait for them.
// The group considers a deferred partition to be owned by the member. The
// application learns of the partition only when OnAssign is called.
type task struct {
	Change
	deleted  map[strategy.TopicPartition]topics.ID // partitions lost to a topic deletion; see dropOutdated
	patience time.Duration                         // how long to wait for offsets in an open transaction
	polls    int                                   // consecutive fetches that left the committed offsets unknown
	failures int                                   // number of failed OnAssign calls
}

// with returns a copy of the task for the given partitions.
func (t task) with(parts []strategy.TopicPartition) task {
	t.Partitions, t.patience = parts, 0
	return t
}

// deferrals holds a manager's deferred tasks. These tasks take the same lock as
// Assign, Revoke and Lose, so that callbacks still run one at a time.
type deferrals struct {
	// The lock of [deferrals.turn] guards these fields.
	waiting map[strategy.TopicPartition]*deferral
	// prepared tracks each partition's OnPrepare call until the partition is
	// passed to OnAssign, revoked or lost.
	prepared map[strategy.TopicPartition]*preparation

	mu      sync.Mutex
	last    chan struct{}             // closed when the last caller in the lock's queue unlocks; may be nil
	running []strategy.TopicPartition // partitions of the running deferred task
	cancel  context.CancelCauseFunc   // cancels the running deferred task
}

// A deferral tracks a deferred task while it waits to run.
type deferral struct {
	left int // number of the task's partitions that are still waiting
	stop context.CancelFunc
}

// A waitKey identifies the readiness error that is recorded for a partition
// whose assignment is deferred.
type waitKey strategy.TopicPartition

// turn acquires a FIFO lock that serialises assignment changes. Other comments
// call this lock the turn lock. It returns the function that releases the lock.
func (d *deferrals) turn() (end func()) {
	mine := make(chan struct{})
	d.mu.Lock()
	before := d.last
	d.last = mine
	d.mu.Unlock()

	if before != nil {
		<-before
	}
	return func() { close(mine) }
}

func (d *deferrals) setRunning(parts []strategy.TopicPartition, cancel context.CancelCauseFunc) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.running, d.cancel = parts, cancel
}

// Enter acquires the lock that serialises assignment changes. Call it before
// Assign, Revoke or Lose, and call the returned function afterwards. Enter
// waits for any running deferred task. If c is a loss of all that task's
// partitions, Enter cancels the task first. Enter also removes c's partitions
// from the deferred tasks that have not run yet.
func (m *Manager) Enter(c Change) (leave func()) {
	d := &m.deferrals
	d.mu.Lock()
	if c.Deadline.IsZero() && len(d.running) > 0 {
		if _, kept := split(d.running, c.Partitions); len(kept) == 0 {
			d.cancel(partition.ErrLost)
		}
	}
	d.mu.Unlock()

	leave = d.turn()
	m.endWaits(c.Partitions)
	m.settle(c.Partitions, false)
	return leave
}

// endWaits removes partitions from their deferred tasks. The caller must hold
// the turn lock.
func (m *Manager) endWaits(parts []strategy.TopicPartition) {
	for _, p := range parts {
		if d := m.deferrals.waiting[p]; d != nil {
			delete(m.deferrals.waiting, p)
			m.opts.Problems.Clear(waitKey(p))
			d.left--
			if d.left == 0 {
				d.stop()
			}
		}
	}
}

// postpone runs a task after a delay, unless its partitions are revoked or
// shutdown begins. The caller must hold the turn lock.
func (m *Manager) postpone(t task, delay time.Duration) {
	if len(t.Partitions) == 0 {
		return
	}

	ctx, stop := m.untilShutdown(m.opts.Shutdown.Handlers)
	d := &deferral{left: len(t.Partitions), stop: stop}
	if m.deferrals.waiting == nil {
		m.deferrals.waiting = map[strategy.TopicPartition]*deferral{}
	}
	for _, p := range t.Partitions {
		m.deferrals.waiting[p] = d
	}

	m.opts.Shutdown.Workers.Go(func() {
		defer stop()
		if !wait.Sleep(ctx, delay) {
			return
		}

		offsets, err := m.findStarts(ctx, t)
		if err == nil {
			err = m.resume(ctx, t, d, offsets)
		} else if ctx.Err() != nil {
			return
		}
		if err != nil {
			m.opts.Fail(err)
		}
	})
}

// untilShutdown returns a context that also ends when shutdown begins.
func (m *Manager) untilShutdown(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	go func() {
		select {
		case <-m.opts.Shutdown.Begun:
			cancel(shutdown.ErrNotRunning)
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil) }
}

// resume continues a deferred task whose offsets were fetched, and starts the
// partitions that OnAssign accepts. An error ends Run.
func (m *Manager) resume(waiting context.Context, t task, d *deferral, offsets partition.Offsets) error {
	defer m.deferrals.turn()()
	t.Partitions = slices.DeleteFunc(slices.Clone(t.Partitions),
		func(p strategy.TopicPartition) bool { return m.deferrals.waiting[p] != d })

	ctx, cancel := context.WithCancelCause(m.opts.Shutdown.Callbacks)
	defer cancel(nil)
	m.deferrals.setRunning(t.Partitions, cancel)
	defer m.deferrals.setRunning(nil, nil)

	var held []strategy.TopicPartition
	m.withHeld(t.Partitions, func(parts []strategy.TopicPartition) { held = parts })
	if waiting.Err() != nil {
		return nil // the partitions are being revoked or lost
	}
	t.Partitions = held

	t = m.postponeUnknown(t, offsets)
	if len(t.Partitions) == 0 {
		return nil
	}

	if owned := slices.Collect(callbacks.Each(m.opts.Table.Owned())); m.opts.Eager && len(owned) > 0 {
		m.reassign(ctx, t, owned)
		return nil
	}

	ctx, stop := m.untilShutdown(ctx)
	defer stop()
	if err := m.assign(ctx, t, offsets); err != nil && ctx.Err() == nil {
		return err
	}
	m.withHeld(t.Partitions, m.opts.Table.Start)
	return nil
}

// reassign revokes the owned partitions, and assigns them again together with
// those of t. In an eager group, applications expect OnAssign and Sarama's
// Setup to name all partitions.
func (m *Manager) reassign(ctx context.Context, t task, owned []strategy.TopicPartition) {
	m.Revoke(ctx, Change{
		Generation: t.Generation, Partitions: owned, Deadline: time.Now().Add(m.opts.RebalanceTimeout),
	})
	m.opts.Table.Forget(owned)

	t.deleted = maps.Clone(t.deleted)
	for _, p := range owned {
		delete(t.deleted, p) // the revocation has committed valid offsets
	}
	t = t.with(slices.SortedFunc(slices.Values(slices.Concat(owned, t.Partitions)), strategy.TopicPartition.Compare))

	// Wait until the offsets that the revocation committed are readable. An
	// offset that was still pending would cause another revocation.
	t.patience = m.startTimeout()
	m.postpone(t, 0)
}

// withHeld calls f on the event loop, with the subset of parts that the member
// still owns. It does nothing if the loop has ended.
func (m *Manager) withHeld(parts []strategy.TopicPartition, f func([]strategy.TopicPartition)) {
	_ = m.opts.Call(context.Background(), func() error {
		f(slices.DeleteFunc(slices.Clone(parts), func(p strategy.TopicPartition) bool { return !m.opts.Owns(p) }))
		return nil
	})
}

// postponeUnknown defers the partitions whose committed offsets are unknown,
// and returns the task for the others. The caller must hold the turn lock.
func (m *Manager) postponeUnknown(t task, offsets partition.Offsets) task {
	var known, unknown []strategy.TopicPartition
	for _, p := range t.Partitions {
		why := offsets.Pending[p]
		if why == nil {
			known = append(known, p)
			if t.polls > 0 {
				m.opts.Problems.Clear(waitKey(p))
				m.opts.Trouble(p, nil)
			}
			continue
		}

		unknown, why = append(unknown, p), fmt.Errorf("the committed offset of group %s: %w", m.opts.Group, why)
		m.opts.Problems.Set(waitKey(p), 0, partition.Unreadable(p, why))
		if t.polls == 0 {
			m.opts.Trouble(p, why)
		}
	}

	later := t.with(unknown)
	later.polls++
	m.postpone(later, wait.Backoff(retryFirst, partition.PendingInterval, later.polls))

	t.polls = 0
	return t.with(known)
}
