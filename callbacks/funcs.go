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
// If OnLost is nil, OnRevoke is called for lost partitions too, so that it can
// stop what OnAssign began. Another member may own those partitions, so
// OnRevoke must then save nothing. Such a call differs from a revocation as
// follows. Its context has already ended, with a cause that describes the loss
// and matches [ErrNotOwned]. Commit fails with the same error, and Positions is
// empty. If OnRevoke returns an error that wraps the error of the context or of
// Commit, that error is expected and is dropped. Any other error is reported as
// an error of OnLost.
//
// In packages consumer and saramagroup, the handler of a lost partition may
// still be running. OnRevoke is then called separately for that partition once
// the handler has returned, even if the consumer has ended by then. So if a
// callback must close something on which a handler is blocked, set OnLost.
// Package saramawrap always waits for ConsumeClaim to return before it calls
// either callback.
//
// With manual commits, a Funcs that has OnRevoke but no OnLost is refused. In a
// Sarama program, that is when AutoCommit is off. If OnRevoke saved state after
// a loss, its commit would fail. The next owner would read the same records
// again, and count them twice.
//
// Several consumers can share a Funcs, but then call its functions concurrently.
type Funcs struct {
	OnAssign func(context.Context, *Assignment) error
	OnRevoke func(context.Context, *Revocation) error
	OnLost   func(context.Context, *Loss) error

	// OnPrepare and OnDiscard are the two methods of [OnPrepare]. If OnPrepare
	// is nil, partitions move to this member without waiting for a warm-up.
	// Package saramawrap calls neither function.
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
