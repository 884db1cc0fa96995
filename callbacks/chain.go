package callbacks

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// Chain combines several callbacks into one, skipping nil entries. On
// assignment, the callbacks run in the given order. On revocation or loss, they
// run in reverse order, so that the first to set up is the last to clean up.
//
// An error or panic in one callback does not stop the others. A panic becomes a
// [*strategy.PanicError]. The errors are joined, each prefixed with its
// callback's position in the chain. Even if one callback fails on assignment,
// all are called on revocation.
//
// The callbacks share one argument, so the last start position set wins. They
// also share one deadline. Wrap a slow callback in [Timeout] to leave time for
// the others.
func Chain(list ...Callbacks) Callbacks {
	return chain(slices.DeleteFunc(slices.Clone(list), func(cb Callbacks) bool { return cb == nil }))
}

type chain []Callbacks

func (c chain) Assigned(ctx context.Context, a *Assignment) error {
	errs := make([]error, 0, len(c))
	for i, cb := range c {
		errs = append(errs, c.call(i, func() error { return cb.Assigned(ctx, a) }))
	}
	return errors.Join(errs...)
}

func (c chain) Revoked(ctx context.Context, r *Revocation) error {
	errs := make([]error, 0, len(c))
	for i, cb := range slices.Backward(c) {
		errs = append(errs, c.call(i, func() error { return cb.Revoked(ctx, r) }))
	}
	return errors.Join(errs...)
}

func (c chain) Lost(ctx context.Context, l *Loss) error {
	errs := make([]error, 0, len(c))
	for i, cb := range slices.Backward(c) {
		errs = append(errs, c.call(i, func() error { return cb.Lost(ctx, l) }))
	}
	return errors.Join(errs...)
}

func (c chain) call(i int, f func() error) error {
	if err := protect(f); err != nil {
		return fmt.Errorf("callback %d of %d: %w", i+1, len(c), err)
	}
	return nil
}
