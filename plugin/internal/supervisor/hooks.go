package supervisor

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/plugin/internal/wire"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategy"
)

// UserData returns the plugin's user data for a join, or nil if it sends none.
//
// After a rollback, the older version supplies the data even while the clients
// still keep the newer one. If it cannot read the newer version's data, it
// could otherwise never pass its dry run. The newer version can read the older
// one's data, because it passed its own dry run on it.
func (a *Assignor) UserData(topics []string) ([]byte, error) {
	if a.closed.Load() {
		return nil, a.Supervisor.fail("user data", pluginerr.ErrClosed)
	}

	ctx := a.pinKept(context.Background())
	if !a.Supervisor.description(ctx).userData {
		return nil, nil
	}

	// The whole group waits for this member's join, so a plugin whose last
	// start failed does not get the full start timeout again.
	if a.Supervisor.failsToStart(ctx) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, a.Timeouts.Notice)
		defer cancel()
	}

	// The user data may depend on assignments that are still queued.
	if err := a.awaitNotices(ctx); err != nil {
		return nil, err
	}

	rollback, pending := a.pinRollback(ctx)
	if pending && a.Supervisor.description(rollback).userData {
		// If the rollback hangs, the kept version needs time to respond.
		rollback, cancel := context.WithTimeout(rollback, a.Timeouts.Notice/2)
		defer cancel()
		data, err := a.askUserData(rollback, topics)
		if err == nil {
			return data, nil
		}
		a.Supervisor.log.Warn("getting user data from the older plugin version failed during a rollback; "+
			"asking the newer version", "error", err)
	}

	return a.askUserData(ctx, topics)
}

// StartSupplier returns the version that supplies user data, and waits for it
// to start. It does not wait for a rollback, or for a version whose last start
// has failed.
func (a *Assignor) StartSupplier(ctx context.Context) (version string, err error) {
	// As after Start, a failed start is from now on retried in the background.
	if err := a.keepRunning(); err != nil {
		return "", err
	}

	supervisor := a.Supervisor
	if rollback, pending := a.pinRollback(ctx); pending {
		return supervisor.pinned(rollback), nil // the kept version stands in if this one does not run
	}

	ctx = a.pinKept(ctx)
	if !supervisor.failsToStart(ctx) {
		err = supervisor.awaitStart(ctx)
	}
	return supervisor.pinned(ctx), err
}

// awaitNotices waits for pending OnAssignment calls, and for the start that
// they may need.
func (a *Assignor) awaitNotices(ctx context.Context) error {
	for retried := false; a.notices.pending(); retried = true {
		// Wait for the start first, so that it does not count toward the time
		// limit. If it fails, the queued calls report that.
		proc, err := a.Supervisor.acquire(ctx)
		if err == nil {
			a.Supervisor.release(proc)
		}

		waiting, cancel := context.WithTimeout(ctx, a.Timeouts.Notice)
		err = a.notices.wait(waiting)
		cancel()
		if err == nil {
			break
		}

		// After a crash, the queued call is repeated in a new process. Wait
		// once more for that, as the restart has used up the time.
		crashed := proc != nil && a.Supervisor.hasCrashed(proc)
		if retried || !crashed {
			return a.Supervisor.fail("user data", fmt.Errorf("%w: earlier OnAssignment calls are still pending: %w",
				pluginerr.ErrUnresponsive, err))
		}
	}
	return nil
}

// askUserData gets the user data of the version that ctx pins. A process that
// has missed the last assignment, as after a restart, gets that first. Its user
// data may depend on it.
func (a *Assignor) askUserData(ctx context.Context, topics []string) ([]byte, error) {
	var data []byte
	last := a.lastNotice.Load()
	missed := false

	// Decide inside the call, since only then is it known which process serves
	// it.
	ask := func(ctx context.Context, c wire.Client) error {
		missed = last.isNewTo(a.Supervisor.pinned(ctx), c)
		if missed {
			return last.deliver(ctx, c)
		}

		response, err := c.UserData(ctx, wire.UserDataRequest(topics))
		data = response.GetUserData()
		return err
	}

	err := a.Supervisor.callHook(ctx, a.Timeouts.Notice, "user data", ask)
	if missed {
		// That call delivered the assignment instead. Ask again with a new time
		// limit, and without a second delivery.
		a.reportNotice(last, err)
		last = nil
		err = a.Supervisor.callHook(ctx, a.Timeouts.Notice, "user data", ask)
	}
	return data, err
}

// OnAssignment queues a member's assignment for the plugin.
func (a *Assignor) OnAssignment(received strategy.Received) {
	// The call runs in the background, until the supervisor closes. Pin its
	// version now, as an upgrade may come while it is queued.
	ctx := a.pinKept(a.Supervisor.closed)
	if !a.Supervisor.description(ctx).onAssignment || a.closed.Load() {
		return
	}

	received.UserData = slices.Clone(received.UserData) // the caller may reuse the slice
	next := &notice{request: wire.OnAssignmentRequest(received), version: a.Supervisor.pinned(ctx)}

	dropped, queued := a.notices.add(a.Supervisor.background, func() {
		// Keep UserData from repeating an older assignment during this call.
		a.lastNotice.Store(nil)
		next.err = a.Supervisor.callHook(ctx, a.Timeouts.Notice, "on assignment", next.deliver)
		a.lastNotice.Store(next)
		a.reportNotice(next, next.err)
	})
	if dropped && queued {
		a.Supervisor.log.Warn("plugin is too slow; dropped the oldest assignment notification", "group", received.Group)
	}
}

// Flush waits until the plugin has got the queued OnAssignment calls, and
// returns the error of the last one.
func (a *Assignor) Flush(ctx context.Context) error {
	if err := a.notices.wait(ctx); err != nil {
		return a.Supervisor.fail("on assignment", err)
	}
	if last := a.lastNotice.Load(); last != nil {
		return last.err
	}
	return nil
}

// A notice is an assignment for one version of the plugin. No other version
// gets it, since that may not know the format of its user data.
type notice struct {
	request     *pluginproto.OnAssignmentRequest
	version     string
	deliveredTo atomic.Value // the client of the last process that got it
	failed      atomic.Bool  // the last delivery failed, so it is not repeated
	err         error        // of the first delivery; set before the notice is shared
}

// isNewTo reports whether a process should get the notice, which may be nil.
func (n *notice) isNewTo(version string, c wire.Client) bool {
	return n != nil && n.version == version && !n.failed.Load() && n.deliveredTo.Load() != c
}

// deliver calls OnAssignment, and records the process and the outcome.
func (n *notice) deliver(ctx context.Context, c wire.Client) error {
	_, err := c.OnAssignment(ctx, n.request)
	n.failed.Store(err != nil)
	n.deliveredTo.Store(c)
	return err
}

// reportNotice logs a failed delivery, except during shutdown.
func (a *Assignor) reportNotice(n *notice, err error) {
	if err != nil && a.Supervisor.closed.Err() == nil {
		a.Supervisor.log.Warn("notifying the plugin of an assignment failed",
			"group", n.request.GetGroup(), "generation", n.request.GetGeneration(), "error", err)
	}
}

// maxNotices is the maximum number of queued OnAssignment calls.
const maxNotices = 64

// notices is a queue that runs OnAssignment calls in order, in the background,
// so that a slow plugin does not hold up the member. It is safe for concurrent
// use.
type notices struct {
	mu    sync.Mutex
	queue []func()
	idle  chan struct{} // not nil exactly while a worker runs, which closes it at its end
}

// add queues a call. background starts the worker goroutine, and reports false
// if the supervisor is closed. Nothing is queued then.
func (n *notices) add(background func(func()) bool, call func()) (dropped, queued bool) {
	n.mu.Lock()
	defer n.mu.Unlock()

	// A plugin that hangs must not make the queue grow without bound. The
	// oldest assignment is the most outdated, so that one goes.
	if len(n.queue) == maxNotices {
		n.queue = append(n.queue[:0:0], n.queue[1:]...)
		dropped = true
	}
	n.queue = append(n.queue, call)

	// At most one worker runs, which keeps the calls in order.
	if n.idle == nil {
		n.idle = make(chan struct{})
		if started := background(n.work); !started {
			n.queue = nil
			n.idle = nil
			return false, false
		}
	}
	return dropped, true
}

// work runs the queued calls, outside the lock, until none is left.
func (n *notices) work() {
	for {
		n.mu.Lock()
		if len(n.queue) == 0 {
			close(n.idle)
			n.idle = nil
			n.mu.Unlock()
			return
		}
		call := n.queue[0]
		n.queue = n.queue[1:]
		n.mu.Unlock()

		call()
	}
}

// pending reports whether a call is queued or in flight.
func (n *notices) pending() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.idle != nil
}

// wait blocks until all queued calls have finished.
func (n *notices) wait(ctx context.Context) error {
	n.mu.Lock()
	idle := n.idle
	n.mu.Unlock()
	if idle == nil {
		return nil
	}

	select {
	case <-idle:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
