package callbacks

import (
	"context"
	"errors"
	"fmt"

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/strategy"
)

// Funcs adapts plain functions to [Callbacks]. A nil function does nothing, so
// the zero Funcs ignores all events. See [OnAssign], [OnRevoke] and [OnLost]
// for when each function is called.
//
// If OnLost is nil, a loss goes to OnRevoke, so that it can stop what OnAssign
// began. It must then save nothing, so its context has already ended. The cause
// names the loss, and matches [ErrNotOwned], as does the error of Commit.
// Positions is empty. An error that wraps the context's or Commit's is expected,
// and is dropped. Any other is reported as OnLost's.
//
// If a lost partition's handler is still running, that partition gets a call of
// its own once the handler has returned, even after the consumer has ended. So
// only an OnLost can close what a handler is blocked on.
//
// With manual commits, a host refuses OnRevoke without OnLost. A state that is
// saved at a loss would be ahead of the commit, and count its records twice.
//
// Several consumers can share a Funcs, but then call its functions concurrently.
type Funcs struct {
	OnAssign func(context.Context, *Assignment) error
	OnRevoke func(context.Context, *Revocation) error
	OnLost   func(context.Context, *Loss) error

	// OnPrepare and OnDiscard are the two methods of [OnPrepare]. If OnPrepare
	// is nil, partitions move to this member without waiting for a warm-up.
	OnPrepare func(context.Context, *Preparation) error
	OnDiscard func(context.Context, *Preparation) error
}

var _ Callbacks = Funcs{}

// Assigned calls f.OnAssign.
func (f Funcs) Assigned(ctx context.Context, a *Assignment) error {
	if f.OnAssign == nil {
		return nil
	}
	return f.OnAssign(ctx, a)
}

// Revoked calls f.OnRevoke.
func (f Funcs) Revoked(ctx context.Context, r *Revocation) error {
	if f.OnRevoke == nil {
		return nil
	}
	return f.OnRevoke(ctx, r)
}

// Lost calls f.OnLost, or else f.OnRevoke with a context that has ended.
func (f Funcs) Lost(ctx context.Context, l *Loss) error {
	if f.OnLost != nil {
		return f.OnLost(ctx, l)
	}

	var idle []strategy.TopicPartition
	for p := range Each(l.Removed) {
		later := func(current []strategy.TopicPartitions) error {
			late := *l
			late.Current = current
			return f.revokeLost(ctx, &late, []strategy.TopicPartition{p})
		}
		postponed := f.OnRevoke != nil && guard.Postpone(ctx, p, later)
		if !postponed {
			idle = append(idle, p)
		}
	}
	if len(idle) == 0 {
		return nil
	}
	return f.revokeLost(ctx, l, idle)
}

func (f Funcs) revokeLost(ctx context.Context, l *Loss, parts []strategy.TopicPartition) error {
	cause := fmt.Errorf("partitions lost (%s): %w", l.Reason, ErrNotOwned)
	if l.Err != nil {
		cause = fmt.Errorf("%w: %w", cause, l.Err)
	}
	ended, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	cancel(cause)

	err := f.Revoked(ended, &Revocation{
		Event: l.Event, Removed: strategy.ByTopic(parts), lost: cause,
		CommitFunc: func(context.Context, map[strategy.TopicPartition]Offset) error { return cause },
	})
	if errors.Is(err, ErrNotOwned) || errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

func (f Funcs) preparer() OnPrepare {
	if f.OnPrepare == nil {
		return nil
	}
	return prepareFuncs{f.OnPrepare, f.OnDiscard}
}
