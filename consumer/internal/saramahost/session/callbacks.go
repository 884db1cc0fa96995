package session

import (
	"context"
	"errors"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/assignment"
	"github.com/assignkit/assignkit/internal/offsetstore"
	"github.com/assignkit/assignkit/strategy"
)

// Starts holds the start positions that the application's OnAssign has set.
type Starts = map[strategy.TopicPartition]callbacks.Start

// Hooks are the callbacks that manage sessions.
type Hooks struct {
	Assigned func(context.Context, *callbacks.Assignment, Starts) error
	Revoked  func(context.Context, *callbacks.Revocation) error
	Lost     func(context.Context, *callbacks.Loss) error
}

// Callbacks chains the application's callbacks with the hooks. OnAssign runs
// before its hook, which is skipped if OnAssign fails. OnRevoke and OnLost run
// after their hooks. The fields of m may be set later, before the first call.
func (m *Member) Callbacks(app callbacks.Callbacks, hooks Hooks) callbacks.Callbacks {
	first := &application{Callbacks: app, member: m}
	assigned := func(ctx context.Context, a *callbacks.Assignment) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if first.failed {
			return nil // the partitions will be revoked
		}
		return hooks.Assigned(ctx, a, first.starts)
	}
	return callbacks.Chain(first, callbacks.Funcs{OnAssign: assigned, OnRevoke: hooks.Revoked, OnLost: hooks.Lost})
}

// application wraps the application's callbacks. It saves the start positions
// that OnAssign sets, because later callbacks in the chain cannot read them.
type application struct {
	callbacks.Callbacks
	member *Member
	starts Starts
	failed bool
}

func (a *application) Assigned(ctx context.Context, assigned *callbacks.Assignment) error {
	own := &callbacks.Assignment{
		Event: assigned.Event, Added: assigned.Added, Committed: assigned.Committed, Refused: assigned.Refused,
		TopicIDs: assigned.TopicIDs, ClusterID: assigned.ClusterID, ListOffsetsFunc: assigned.ListOffsetsFunc,
	}

	a.failed = true // stays true if OnAssign panics
	err := a.Callbacks.Assigned(ctx, own)
	a.starts = own.End()
	if err == nil {
		// The manager checks this too, but only after the hook has begun a session.
		err = offsetstore.CheckStarts(ctx, a.starts)
	}
	err = errors.Join(err, assigned.OnReset(own.Resets()))
	for p, s := range a.starts {
		err = errors.Join(err, assigned.SetStart(p, s))
	}
	a.failed = err != nil
	return err
}

// Revoked runs after the final commit of marked offsets. If the partitions were
// lost during that commit, it reports a loss instead.
func (a *application) Revoked(ctx context.Context, r *callbacks.Revocation) error {
	if assignment.WasLost(ctx) {
		return assignment.LoseInstead(ctx, a.Callbacks, r, a.member.Loop.LossReason())
	}
	return a.Callbacks.Revoked(ctx, r)
}
