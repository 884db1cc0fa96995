package assignment

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A preparation runs one partition's OnPrepare, and then OnDiscard if the
// partition is not assigned. Each preparation has its own goroutine.
type preparation struct {
	cancel   context.CancelCauseFunc
	assigned chan bool     // receives true if the partition is assigned, or false to discard it
	returned chan struct{} // closed when OnPrepare has returned, or is skipped
	ended    chan struct{}
	// callback holds the name of the partition's latest callback. A preparation
	// shares it with the one that it waits for.
	callback *atomic.Value
	// wanted is true until the preparation is cancelled or its partition is
	// assigned. Only the event loop uses the field.
	wanted bool
}

// Prepare starts OnPrepare for parts, which must be sorted, and cancels all
// other preparations. When a partition's OnPrepare returns or times out, the
// ready function runs on the event loop. Call Prepare on the event loop.
func (m *Manager) Prepare(generation int32, parts []strategy.TopicPartition, ready func(strategy.TopicPartition)) {
	for part, prep := range m.preparations {
		_, stays := slices.BinarySearchFunc(parts, part, strategy.TopicPartition.Compare)
		if prep.wanted && !stays {
			prep.wanted = false
			prep.cancel(callbacks.ErrCalledOff)
			// The preparation then runs OnDiscard, if it has called OnPrepare.
			// The channel has room for this one value, so the loop goes on.
			prep.assigned <- false
		} else if wait.Closed(prep.ended) {
			delete(m.preparations, part)
		}
	}

	event := m.event(generation)
	var added []strategy.TopicPartition
	for _, part := range parts {
		previous := m.preparations[part]
		if previous != nil && previous.wanted {
			continue
		}

		ctx, cancel := context.WithCancelCause(m.opts.Shutdown.Callbacks)
		prep := &preparation{
			cancel: cancel, wanted: true, callback: new(atomic.Value),
			assigned: make(chan bool, 1), returned: make(chan struct{}), ended: make(chan struct{}),
		}

		// This preparation waits for the previous one. If that is stuck,
		// AwaitPreparations must still be able to name its callback.
		if previous != nil {
			prep.callback = previous.callback
		}

		m.preparations[part] = prep
		added = append(added, part)

		arg := &callbacks.Preparation{Event: event, Partition: part}
		m.preparing.Go(func() {
			m.prepare(ctx, prep, previous, arg, func() {
				m.opts.Post(func() {
					// The move may have been called off or completed before the
					// loop runs this.
					if prep.wanted {
						ready(part)
					}
				})
			})
		})
	}

	if len(added) > 0 {
		m.logChange(slog.LevelInfo, "preparing partitions", &event, strategy.ByTopic(added))
	}
}

// prepare runs OnPrepare, and calls the ready function when OnPrepare returns
// or times out. It then runs OnDiscard, unless the partition is assigned.
func (m *Manager) prepare(ctx context.Context, prep, previous *preparation, arg *callbacks.Preparation, ready func()) {
	defer close(prep.ended)

	// Copy these fields now, because the application may change arg.
	part := arg.Partition
	event := arg.Event
	list := strategy.ByTopic([]strategy.TopicPartition{part})

	// Readiness follows the context, so that an OnPrepare that ignores its
	// timeout cannot hold up the move.
	ctx, cancel := guard.WithLimit(ctx, m.opts.PrepareTimeout,
		fmt.Errorf("OnPrepare exceeded PrepareTimeout, %v: %w", m.opts.PrepareTimeout, context.DeadlineExceeded))
	context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			m.opts.Log.Warn("OnPrepare exceeded PrepareTimeout; the partition moves anyway",
				"partition", partition.Name(part), "timeout", m.opts.PrepareTimeout)
		}
		ready()
	})

	// One partition's OnPrepare and OnDiscard calls must not overlap.
	if previous != nil {
		<-previous.ended
	}

	called := ctx.Err() == nil
	if called {
		prep.callback.Store("OnPrepare")
		m.callPreparer("prepare", list, func() error {
			err := m.opts.Preparer.Preparing(ctx, arg)
			_, panicked := errors.AsType[*strategy.PanicError](err)
			if errors.Is(ctx.Err(), context.Canceled) && !panicked {
				return nil // an interrupted call does not count as a failure
			}
			return err
		})
	}
	cancel()
	close(prep.returned)

	assigned := <-prep.assigned
	if called && !assigned {
		ctx, cancel := context.WithTimeout(m.opts.Shutdown.Callbacks, m.opts.RebalanceTimeout)
		defer cancel()
		ctx, release := m.opts.Shutdown.Cleanup(ctx)
		defer release()

		prep.callback.Store("OnDiscard")
		m.logChange(slog.LevelInfo, "prepared partitions discarded", &event, list)
		m.callPreparer("discard", list, func() error { return m.opts.Preparer.Discarded(ctx, arg) })
	}
}

// callPreparer calls OnPrepare or OnDiscard, and reports the result.
func (m *Manager) callPreparer(kind string, parts []strategy.TopicPartitions, f func() error) {
	began := time.Now()
	err := f()
	m.opts.PreparerReturned(Returned{kind, parts, time.Since(began), err})
}

// A Claim tracks the OnPrepare calls for partitions that are about to be
// assigned.
type Claim struct {
	taken map[strategy.TopicPartition]*preparation
	busy  []<-chan struct{} // closed when a partition's callbacks have returned
}

// Claim interrupts the partitions' OnPrepare calls. The caller must pass the
// result to Assign. Call Claim on the event loop.
func (m *Manager) Claim(parts []strategy.TopicPartition) *Claim {
	c := &Claim{taken: map[strategy.TopicPartition]*preparation{}}
	for _, at := range parts {
		switch p := m.preparations[at]; {
		case p == nil:
		case p.wanted:
			p.wanted = false
			p.cancel(callbacks.ErrAssigned)
			c.taken[at], c.busy = p, append(c.busy, p.returned)
		default:
			c.busy = append(c.busy, p.ended)
		}
	}
	return c
}

// await waits briefly for running OnPrepare and OnDiscard calls, so that
// OnAssign does not overlap with them.
func (c *Claim) await(ctx context.Context) {
	if len(c.busy) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, shutdown.Grace)
	defer cancel()
	for _, done := range c.busy {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}

// keepPrepared stores c's [preparation] values until [Manager.settle] is
// called. The caller must hold the lock of [deferrals.turn].
func (m *Manager) keepPrepared(c *Claim) {
	maps.Copy(c.taken, m.deferrals.prepared)
	m.deferrals.prepared = c.taken
}

// settle ends the partitions' preparations. If assigned is false, the prepared
// partitions get an OnDiscard call. The caller must hold the lock of
// [deferrals.turn].
func (m *Manager) settle(parts []strategy.TopicPartition, assigned bool) {
	for _, at := range parts {
		if p := m.deferrals.prepared[at]; p != nil {
			delete(m.deferrals.prepared, at)
			p.assigned <- assigned
		}
	}
}

// AwaitPreparations waits for OnPrepare and OnDiscard until the shutdown
// deadline. Call it when the event loop has ended.
func (m *Manager) AwaitPreparations() error {
	select {
	case <-wait.Done(&m.preparing):
		return nil
	case <-m.opts.Shutdown.Callbacks.Done():
	}

	var errs []error
	for _, at := range slices.SortedFunc(maps.Keys(m.preparations), strategy.TopicPartition.Compare) {
		p := m.preparations[at]
		if callback := p.callback.Load(); callback != nil && !wait.Closed(p.ended) {
			errs = append(errs, fmt.Errorf("%w: %s of %s did not return after its context was cancelled",
				shutdown.ErrUnclean, callback, partition.Name(at)))
		}
	}
	return errors.Join(errs...)
}
