package dropin

import (
	"context"
	"errors"
	"fmt"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/assignment"
	"github.com/assignkit/assignkit/internal/offsetstore"
	"github.com/assignkit/assignkit/strategy"
)

// Callbacks chains the application's callbacks with those that manage sessions.
// OnAssign runs first, and a session gets no partition for which it has failed.
// OnRevoke and OnLost run last. Callbacks may be called before Bind.
func (s *Sessions) Callbacks(app callbacks.Callbacks) callbacks.Callbacks {
	first := &application{Callbacks: app, sessions: s}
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

// application wraps the application's callbacks. It saves the start offsets
// that OnAssign sets, because later callbacks in the chain cannot read them.
type application struct {
	callbacks.Callbacks
	sessions *Sessions
	starts   map[strategy.TopicPartition]callbacks.Start
	failed   bool
}

func (a *application) Assigned(ctx context.Context, assigned *callbacks.Assignment) error {
	own := &callbacks.Assignment{
		Event: assigned.Event, Added: assigned.Added, Committed: assigned.Committed, Refused: assigned.Refused,
		TopicIDs: assigned.TopicIDs, ClusterID: assigned.ClusterID, ListOffsetsFunc: assigned.ListOffsetsFunc,
	}

	a.sessions.adding.Store(&assigned.Added)
	defer a.sessions.adding.Store(nil)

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
	if errors.Is(err, callbacks.ErrMisconfigured) {
		a.sessions.opts.Group.Refusal.Store(new(fmt.Errorf("saramagroup: OnAssign: %w", err)))
		a.sessions.Quit("OnAssign has refused the program") // a static member would keep its partitions unread
	}
	return err
}

// Revoked runs after the final commit of marked offsets. If the partitions were
// lost during that commit, it reports a loss instead. It also reports a loss
// for a claim that is stuck, whose state OnRevoke would save in the middle of a
// record.
func (a *application) Revoked(ctx context.Context, r *callbacks.Revocation) error {
	if assignment.WasLost(ctx) {
		return assignment.LoseInstead(ctx, a.Callbacks, r, a.sessions.member.Loop.LossReason())
	}
	return assignment.LoseSome(ctx, a.Callbacks, r, a.sessions.running(), callbacks.LossUndrained,
		sarama.ErrRebalanceTimedOut)
}

// running returns the partitions whose ConsumeClaim has not returned.
func (s *Sessions) running() (parts []strategy.TopicPartition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.session == nil {
		return nil
	}

	for _, f := range s.session.claimed() {
		if f.reader.Load() != nil {
			parts = append(parts, f.at)
		}
	}
	return parts
}
