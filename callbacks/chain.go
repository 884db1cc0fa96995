package callbacks

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
)

// Chain combines several callbacks into one, skipping nil entries. On
// assignment, the callbacks run in the given order. On revocation or loss, they
// run in reverse order, so that the first to set up is the last to clean up.
// For callbacks with an [OnPrepare], Preparing runs in the given order and
// Discarded in reverse order.
//
// An error, panic or runtime.Goexit in one callback does not stop the others. A
// panic becomes a [*strategy.PanicError]. The errors are joined, each prefixed
// with its callback's position in the chain. Even if one callback fails on
// assignment, all are called on revocation.
//
// Each callback gets its own copy of an assignment, revocation or loss. If
// several callbacks set a partition's start offset, the last one wins. The
// callbacks share one deadline. Wrap a slow callback in [Timeout] to leave time
// for the others.
//
// The result keeps no state, so several consumers can share it if they can share
// each of its callbacks.
func Chain(list ...Callbacks) Callbacks {
	list = slices.DeleteFunc(slices.Clone(list), func(cb Callbacks) bool { return cb == nil })
	return chain(list)
}

type chain []Callbacks

// Unwrap lets a client, such as package consumer, check the callbacks.
func (c chain) Unwrap() []Callbacks { return c }

func (c chain) Assigned(ctx context.Context, a *Assignment) error {
	errs := make([]error, 0, len(c))
	for i, cb := range c {
		err := c.call(i, func() error { return cb.Assigned(ctx, a.view()) })
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (c chain) Revoked(ctx context.Context, r *Revocation) error {
	errs := make([]error, 0, len(c))
	for i, cb := range slices.Backward(c) {
		err := c.call(i, func() error { return cb.Revoked(ctx, r.child()) })
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (c chain) Lost(ctx context.Context, l *Loss) error {
	errs := make([]error, 0, len(c))
	for i, cb := range slices.Backward(c) {
		err := c.call(i, func() error { return cb.Lost(ctx, l.clone()) })
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (c chain) preparer() OnPrepare {
	// A move that uses OnPrepare costs one more rebalance, so the chain has an
	// OnPrepare only if one of its callbacks does.
	if !slices.ContainsFunc(c, func(cb Callbacks) bool { return PreparerOf(cb) != nil }) {
		return nil
	}

	each := func(order iter.Seq2[int, Callbacks], f func(OnPrepare) error) error {
		var errs []error
		for i, cb := range order {
			if inner := PreparerOf(cb); inner != nil {
				err := c.call(i, func() error { return f(inner) })
				errs = append(errs, err)
			}
		}
		return errors.Join(errs...)
	}

	return prepareFuncs{
		prepare: func(ctx context.Context, p *Preparation) error {
			return each(slices.All(c), func(inner OnPrepare) error { return inner.Preparing(ctx, p) })
		},
		discard: func(ctx context.Context, p *Preparation) error {
			return each(slices.Backward(c), func(inner OnPrepare) error { return inner.Discarded(ctx, p) })
		},
	}
}

// call runs f for the callback at index i. It returns f's error or panic,
// prefixed with the callback's position.
func (c chain) call(i int, f func() error) error {
	if err := protect(f); err != nil {
		return fmt.Errorf("callback %d of %d: %w", i+1, len(c), err)
	}
	return nil
}
