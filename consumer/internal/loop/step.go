package loop

import (
	"cmp"
	"context"
	"errors"

	"github.com/assignkit/assignkit/consumer/internal/assignment"
	"github.com/assignkit/assignkit/consumer/internal/leader"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/strategy"
)

// step passes an input to the state machine, and performs the actions that the
// machine returns.
func (l *Loop) step(in membership.Input) { l.try(in) }

// try is like [Loop.step], but also returns the state machine's output. It must
// perform the actions in the order that [membership.Output] specifies.
func (l *Loop) try(in membership.Input) membership.Output {
	if l.end != nil {
		return membership.Output{}
	}

	parts := &l.parts
	previous := l.Status().Generation
	l.wasOut = l.wasOut || previous == strategy.NoGeneration

	out := parts.Machine.Step(l.now(), in)
	status := parts.Machine.Status()
	l.wakeAt = out.Wake
	l.memberID = cmp.Or(status.MemberID, l.memberID)
	l.status.Store(&status)

	if status.State == membership.Leaving {
		l.beginShutdown("it failed") // does nothing if shutdown has already begun
		l.opts.Shutdown.EndHandOver()
	} else if status.Succession.Role.Outgoing() {
		l.opts.Shutdown.ExtendHandOver()
	}

	for _, lane := range out.Close {
		parts.Client.Break(lane)
	}
	l.stopWorkers(&out)
	if out.Cancel != 0 && l.callback != nil && l.callback.ID == out.Cancel {
		l.cancelCallback(partition.ErrLost)
	}

	for _, a := range out.Answers {
		if done := l.commits[a.ID]; done != nil {
			delete(l.commits, a.ID)
			done(a.Codes)
		}
	}

	if assigned := out.Assigned; assigned != nil {
		hints, _, _ := protocol.DecodeUserData(assigned.UserData) // the host logs decoding errors
		parts.Topics.Delegate(hints.Watched)
		parts.Starts.Adopt(&hints)

		// Callbacks wait for the assignor's hook, so its channel is stored before
		// runCallback starts one.
		if h := parts.Assignors.Host(assigned.Protocol); h != nil { // it is nil if the broker has assigned
			l.notified.Store(new(h.Notify(strategy.Received{
				Generation: assigned.Generation, Member: status.MemberID,
				Partitions: strategy.ByTopic(assigned.Partitions), UserData: assigned.UserData,
			})))
		}
		if assigned.Inherited {
			go l.checkInherited(assigned.Protocol, status.MemberID)
		}

		// A peer may have announced the next rebalance already. That input
		// waits until this output has been carried out.
		nudged := parts.Nudger.learn(assigned.UserData)
		if nudged {
			defer l.step(membership.Nudged{})
		}
	}

	if out.Callback != nil {
		l.runCallback(out.Callback)
	}
	if out.Coming != nil {
		l.prefetch(*out.Coming, out.Callback)
	}
	if out.Prepare != nil {
		parts.Assignments.Prepare(status.Generation, *out.Prepare,
			func(at strategy.TopicPartition) { l.step(membership.Prepared{Partition: at}) })
	}
	parts.Table.Start(out.Start)
	if out.Compute != nil {
		l.compute(out.Compute)
	}

	l.send(out.Requests, &status)
	l.reportTrouble(&out)
	if out.Refresh {
		parts.Topics.RefreshSoon()
	}
	if out.Drained {
		l.endDrain(nil)
	}

	l.trackCoordinator(in)
	l.trackRefusals(in)
	if out.Assigned != nil {
		l.beginUnannounced(previous)
	}
	l.trackRebalance(out.Assigned)
	if out.Ended != nil {
		l.end = out.Ended
	}

	if out.Assigned != nil {
		if l.wasOut { // under KIP-848, the assignment may arrive some time after the member rejoins
			previous = strategy.NoGeneration
			l.wasOut = false
		}
		parts.Assignments.Received(out.Assigned.Partitions, previous, out.Assigned.Generation)
	}

	// These come last, as they can step the machine again.
	if out.Assigned != nil || out.RefreshUserData {
		l.requestUserData(out.Assigned == nil)
	}
	if out.RefreshPattern {
		refreshing := parts.Topics.RefreshForJoin()
		if !refreshing {
			l.step(membership.PatternRefreshed{})
		}
	}
	return out
}

// stopWorkers stops delivering records. A partition that is stopped without
// being revoked has been lost, so stopWorkers also cancels its handlers.
func (l *Loop) stopWorkers(out *membership.Output) {
	if len(out.Stop) == 0 {
		return
	}

	revoked := map[strategy.TopicPartition]bool{}
	for _, cb := range []*membership.Callback{out.Callback, l.callback} {
		if cb != nil && cb.Kind == membership.Revoke && cb.ID != out.Cancel {
			for _, p := range cb.Partitions {
				revoked[p] = true
			}
		}
	}

	for _, w := range l.parts.Table.WorkersOf(out.Stop) {
		if revoked[w.At] {
			w.Stop()
		} else {
			w.Cancel(partition.ErrLost)
		}
	}
}

// runCallback applies a change of the assignment, on a goroutine of its own.
func (l *Loop) runCallback(callback *membership.Callback) {
	ctx, cancel := context.WithCancelCause(l.opts.Shutdown.Callbacks)
	change := assignment.Change{
		Generation: callback.Generation, Partitions: callback.Partitions, Deleted: callback.Gone,
	}
	if callback.Deadline != membership.Never {
		change.Deadline = l.opts.Shutdown.Deadline(l.opts.Started.Add(callback.Deadline))
	}

	// Only the event loop may claim preparations.
	if callback.Kind == membership.Assign {
		change.Prepared = l.parts.Assignments.Claim(callback.Partitions)
	}

	l.callback = callback
	l.cancelCallback = cancel
	l.rebalances.callbacks = append(l.rebalances.callbacks, callback)

	manager := l.parts.Assignments
	go func() {
		exit := manager.Enter(change)
		defer exit()
		l.AwaitNotify()

		var err error
		var failed bool
		switch callback.Kind {
		case membership.Assign:
			failed, err = l.assign(ctx, change)
		case membership.Revoke:
			manager.Revoke(ctx, change)
		case membership.Lost:
			manager.Lose(ctx, change)
		}
		cancel(nil)

		l.Post(func() {
			if failed {
				l.setFailure(err)
			}
			l.callbackDone(callback, err)
		})
	}()
}

// assign applies an assignment, outside the event loop. It also reports whether
// the error should end Run. An error caused by cancellation does not end Run.
func (l *Loop) assign(ctx context.Context, change assignment.Change) (failed bool, err error) {
	ctx, cancel := l.opts.Shutdown.Assigning(ctx)
	defer cancel()
	err = l.parts.Assignments.Assign(ctx, change)
	if err != nil && errors.Is(context.Cause(ctx), shutdown.ErrTimeout) {
		l.opts.Log.Warn("an assignment is slow; shutdown has cancelled it", "error", err)
	}
	return err != nil && ctx.Err() == nil && (!l.opts.RetryAssign || !l.opts.Shutdown.HasBegun()), err
}

func (l *Loop) callbackDone(cb *membership.Callback, err error) {
	l.callback = nil
	if cb.Kind != membership.Assign {
		l.parts.Table.Forget(cb.Partitions) // runs after any asynchronous commits that the callback posted
	}
	l.endOvertaken()
	l.step(membership.CallbackDone{ID: cb.ID, Err: err})
}

func (l *Loop) prefetch(coming []strategy.TopicPartition, cb *membership.Callback) {
	var assigning []strategy.TopicPartition
	if cb != nil && cb.Kind == membership.Assign {
		assigning = cb.Partitions
	}
	l.rebalances.expecting = len(coming) > 0
	l.parts.Table.Prefetch(coming, assigning)
}

// compute computes an assignment, on a goroutine of its own.
func (l *Loop) compute(c *membership.Compute) {
	l.parts.Assignors.Leading()
	l.rebalances.planning(c)

	go func() {
		r := l.parts.Planner.Plan(l.opts.Shutdown.Callbacks, leader.Request{
			Generation: c.Generation, Protocol: c.Protocol, Leader: c.Leader, Members: c.Members,
		})

		computed := membership.Computed{
			Generation: c.Generation, Reissue: c.Reissue, Assignments: r.Assignments, Err: r.Err,
			Withheld: r.Plan != nil && r.Plan.Assignment.Withholds(),
		}
		for _, t := range r.Topics {
			computed.Topics = append(computed.Topics, membership.TopicCount{Topic: t.Name, Partitions: t.Partitions})
		}

		l.Post(func() {
			l.rebalances.planned(c, r.Plan)
			l.step(computed)
		})
	}()
}

// checkInherited has a restarted leader rebalance, unless that can change
// nothing. It runs outside the event loop.
func (l *Loop) checkInherited(assignor, memberID string) {
	err := l.parts.Planner.CheckInherited(l.opts.Shutdown.Callbacks, assignor, memberID)
	switch {
	case err == nil:
		l.opts.Log.Info("the restarted leader keeps the group's assignment")
	case !l.opts.Shutdown.HasBegun():
		l.opts.Log.Info("the restarted leader cannot keep the group's assignment; rebalancing", "reason", err)
		l.postStep(membership.InheritanceRefused{})
	}
}

func (l *Loop) send(requests []membership.Request, status *membership.Status) {
	p := &l.parts
	id := Identity{MemberID: status.MemberID}
	if status.Coordinator >= 0 {
		id.Coordinator = p.Client.Addr(status.Coordinator)
	}
	id.Peers, id.PeerKey = p.Nudger.peers()
	l.opts.BeforeSend(id)

	for _, r := range requests {
		p.Client.Send(r)
		if _, joins := r.Body.(wire.Join); joins {
			p.Client.Warm(r.Node) // open the commit connection while JoinGroup waits
			p.Nudger.joining(status.Reason.Cause)
		}
	}
}

// AwaitNotify waits until the assignor's latest OnAssignment hook has returned
// or timed out. Any goroutine may call it.
func (l *Loop) AwaitNotify() {
	if done := l.notified.Load(); done != nil {
		l.parts.Assignors.AwaitHook(*done)
	}
}

// requestUserData asks the assignors for the user data of the next JoinGroup
// request. The state machine delays that request until the data arrives, unless
// a hook hangs. Late data then serves a later join.
func (l *Loop) requestUserData(refresh bool) {
	if !refresh { // a refresh falls back on the earlier result, even if that is still to come
		l.lastUserData.Add(1)
	}
	number := l.lastUserData.Load()
	current := func() bool { return number == l.lastUserData.Load() }

	l.parts.Assignors.RequestUserData(refresh, current, l.parts.Topics.Subscribed, func(data host.UserData) {
		l.Post(func() {
			if current() {
				l.step(membership.UserData(data))
			} else {
				l.step(membership.OutdatedUserData{ByName: data.ByName})
			}
		})
	})

	if l.parts.Assignors.HookHangs() {
		l.step(membership.UserData{})
	}
}
