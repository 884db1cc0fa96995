package plugin

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/assignkit/assignkit/plugin/internal/wire"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategy"
)

// Hooks reports whether the plugin itself implements UserData and OnAssignment.
func (a *Assignor) Hooks() (userData, onAssignment bool) {
	said := a.supervisor.says(a.pinKept(context.Background()))
	return said.userData, said.onAssignment
}

// UserData returns the plugin's user data for a join, or nil if the plugin
// sends none. It waits up to [Config.StartTimeout] for the plugin to start. Pending
// OnAssignment calls then get [Config.NoticeTimeout], and so does the call itself.
// A new process first gets the last OnAssignment again.
//
// A rollback supplies the data even while its hosts keep the newer version. It
// could otherwise never pass a dry run, if it cannot read that version's data.
// The newer version has passed its own dry run on the older one's data.
func (a *Assignor) UserData(topics []string) ([]byte, error) {
	if a.closed.Load() {
		return nil, a.supervisor.fail("user data", ErrClosed)
	}
	ctx := a.pinKept(context.Background())
	if !a.supervisor.says(ctx).userData {
		return nil, nil
	}
	if err := a.awaitNotices(ctx); err != nil {
		return nil, err
	}
	rollback, pending := a.pinRollback(ctx)
	if pending && a.supervisor.says(rollback).userData {
		// If the rollback hangs, the kept version needs time to respond.
		rollback, cancel := context.WithTimeout(rollback, a.timeouts.notice/2)
		defer cancel()
		data, err := a.askUserData(rollback, topics)
		if err == nil {
			return data, nil
		}
		a.supervisor.log.Warn("getting a rollback's user data failed; using the newer version's", "error", err)
	}
	return a.askUserData(ctx, topics)
}

// awaitNotices waits for pending OnAssignment calls, and for the start that they
// may need. Like those calls, it tries again if the process has crashed.
func (a *Assignor) awaitNotices(ctx context.Context) error {
	for retried := false; a.notices.pending(); retried = true {
		p, err := a.supervisor.acquire(ctx)
		if err == nil { // the calls report a failure
			a.supervisor.release(p)
		}
		waiting, cancel := context.WithTimeout(ctx, a.timeouts.notice)
		err = a.notices.wait(waiting)
		cancel()
		if err == nil {
			break
		}
		crashed := p != nil && a.supervisor.hasCrashed(p)
		if retried || !crashed {
			return a.supervisor.fail("user data", fmt.Errorf("%w: earlier OnAssignment calls are still pending: %w",
				ErrUnresponsive, err))
		}
	}
	return nil
}

// askUserData calls the version that ctx pins.
func (a *Assignor) askUserData(ctx context.Context, topics []string) ([]byte, error) {
	var data []byte
	err := a.supervisor.callWithin(ctx, a.timeouts.notice, "user data", func(ctx context.Context, c client) error {
		a.repeatNotice(ctx, c)
		r, err := c.UserData(ctx, wire.UserDataRequest(topics))
		data = r.GetUserData()
		return err
	})
	return data, err
}

// OnAssignment forwards a member's assignment to the plugin, if the plugin is a
// [strategy.Notifier]. It does not block. Notifications are queued and
// delivered in order, each within [Config.NoticeTimeout] once the plugin has
// started. Failed or dropped notifications are logged.
func (a *Assignor) OnAssignment(r strategy.Received) {
	ctx := a.pinKept(a.supervisor.closed)
	if !a.supervisor.says(ctx).onAssignment || a.closed.Load() {
		return
	}
	r.UserData = slices.Clone(r.UserData) // the caller may reuse r
	n := &notice{request: wire.OnAssignmentRequest(r)}
	deliver := func(ctx context.Context, c client) error { return n.deliver(ctx, c, a.supervisor.pinned(ctx)) }
	dropped, queued := a.notices.add(a.supervisor.background, func() {
		a.lastNotice.Store(nil) // so that no UserData repeats an older one meanwhile
		err := a.supervisor.callWithin(ctx, a.timeouts.notice, "on assignment", deliver)
		a.lastNotice.Store(n)
		a.reportNotice(n, err)
	})
	if dropped && queued {
		a.supervisor.log.Warn("plugin is too slow; dropped the oldest assignment notification", "group", r.Group)
	}
}

// A notice is an assignment, with the processes that have heard of it.
type notice struct {
	request *pluginproto.OnAssignmentRequest
	heard   sync.Map    // the client that last heard it, by the plugin's version
	failed  atomic.Bool // a process has failed on it, and would again
}

func (n *notice) deliver(ctx context.Context, c client, version string) error {
	_, err := c.OnAssignment(ctx, n.request)
	n.failed.Store(err != nil)
	n.heard.Store(version, c)
	return err
}

// repeatNotice tells a new process of the last assignment, on which its user data
// may depend. If the process dies of that, its next call fails too.
func (a *Assignor) repeatNotice(ctx context.Context, c client) {
	n := a.lastNotice.Load()
	if n == nil || n.failed.Load() || !a.supervisor.says(ctx).onAssignment {
		return
	}
	version := a.supervisor.pinned(ctx)
	if heard, _ := n.heard.Load(version); heard != c {
		a.reportNotice(n, n.deliver(ctx, c, version))
	}
}

func (a *Assignor) reportNotice(n *notice, err error) {
	if err != nil && a.supervisor.closed.Err() == nil {
		a.supervisor.log.Warn("notifying the plugin of an assignment failed",
			"group", n.request.GetGroup(), "generation", n.request.GetGeneration(), "error", err)
	}
}
