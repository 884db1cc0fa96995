package dropin

import (
	"context"
	"errors"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/assignment"
	"github.com/assignkit/assignkit/internal/offsetstore"
	"github.com/assignkit/assignkit/strategy"
)

// Callbacks chains the application's callbacks with those that manage sessions.
// OnAssign runs first, and a session gets no partition for which it has failed.
// OnRevoke and OnLost run last. Callbacks may be called before Bind.
func (s *Sessions) Callbacks(app callbacks.Callbacks) callbacks.Callbacks {
	first := &application{Callbacks: app, member: &s.member}
	assigned := func(ctx context.Context, a *callbacks.Assignment) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if first.failed {
			return nil // the partitions will be revoked
		}
		return s.assigned(a, first.starts)
	}
	return callbacks.Chain(first, callbacks.Funcs{OnAssign: assigned, OnRevoke: s.revoked, OnLost: s.lost})
}

// application wraps the application's callbacks. It saves the start positions
// that OnAssign sets, because later callbacks in the chain cannot read them.
type application struct {
	callbacks.Callbacks
	member *Member
	starts map[strategy.TopicPartition]callbacks.Start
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
		// The manager checks this too, but only after a session has got the partitions.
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
