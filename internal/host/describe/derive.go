package describe

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/strategy"
)

// A chain must not modify the application's fallbacks, so it runs c.copies in
// their place.

// derive returns a chain with new copies of the fallbacks, which change has
// edited.
func (c *Chain) derive(change func(original, own *fallback)) *Chain {
	derived := *c
	derived.copies = make(map[*fallback]*fallback, len(c.copies))
	for original, current := range c.copies {
		own := *current
		own.Then = slices.Clone(own.Then)
		change(original, &own)
		derived.copies[original] = &own
	}
	return &derived
}

// With returns a chain in which change has edited a copy of each fallback. It
// must keep the number and order of their assignors.
func (c *Chain) With(change func(*strategy.FallbackAssignor)) *Chain {
	return c.derive(func(_, own *fallback) { change(own) })
}

// WithRoot is like With, for the outermost fallback alone.
func (c *Chain) WithRoot(change func(*strategy.FallbackAssignor)) *Chain {
	return c.derive(func(original, own *fallback) {
		if original == c.root {
			change(own)
		}
	})
}

// Within returns a chain whose assignors get no more time than in a round that
// has the timeout, or 0 for none. With more, one could succeed in a dry run and
// fail in the round.
func (c *Chain) Within(timeout time.Duration) *Chain {
	if timeout <= 0 {
		return c
	}
	return c.WithRoot(func(f *fallback) { f.Timeout = shareOf(f, timeout) })
}

// shareOf returns the time of f's first assignor, if all have the timeout.
func shareOf(f *fallback, timeout time.Duration) time.Duration {
	if timeout <= 0 {
		return f.Timeout
	}
	return min(timeout, cmp.Or(f.Timeout, timeout/time.Duration(1+len(f.Then))))
}

// Only returns a chain that tries one link, inside the wrappers that surround
// it. Each fallback on the way to the link keeps only the assignor that leads
// there, so no other hides its failure. The link gets its time as in
// [Chain.Within].
func (c *Chain) Only(link int, timeout time.Duration) *Chain {
	only := c.derive(func(_, _ *fallback) {})
	only.Links = c.Links[link : link+1]

	for _, at := range c.Links[link].route {
		own := only.copies[at.in]
		timeout = shareOf(own, timeout)

		chosen := assignorsOf(own)[at.index]
		// A fallback gives its later assignors the protocol of its first. As
		// the new first, the chosen one must have that protocol itself.
		if at.index > 0 {
			chosen = WithoutCooperative(chosen)
			if own.Protocol() == strategy.ProtocolCooperative {
				chosen = strategy.Cooperative(chosen)
			}
		}
		own.First, own.Then = chosen, nil
		own.Timeout = timeout
		timeout = cmp.Or(timeout, call.DefaultTimeout) // the fallbacks inside share this assignor's time
	}
	return only
}

// WithoutFallbacks returns the first link inside its wrappers, as an assignor
// that fails if the link does. It logs no failure.
func (c *Chain) WithoutFallbacks() strategy.Assignor {
	only := c.Only(0, 0).With(func(f *fallback) { f.Logger = slog.New(slog.DiscardHandler) })
	return strict{Assignor: c.Root().First, only: only}
}

// A strict runs a chain's first link, and returns its error where the chain
// would use the last resort.
type strict struct {
	strategy.Assignor
	only *Chain
}

func (s strict) Unwrap() strategy.Assignor { return s.Assignor }

// Assign bypasses the outermost fallback. One inside a wrapper still runs and
// uses its last resort, so the failure that it reports becomes the error.
func (s strict) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	first := func(f *fallback, ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
		return f.First.Assign(ctx, g)
	}
	outcome, err := s.only.run(ctx, g, nil, first)
	if err == nil && len(outcome.Failures) > 0 {
		err = outcome.Failures[0].Err
	}
	return outcome.Assignment, err
}

// Failing returns a chain in which the assignor at a position fails at once, so
// that a round does not wait twice for one that hangs. The chain still has that
// assignor's constraints.
func (c *Chain) Failing(at Position, err error) *Chain {
	return c.derive(func(original, own *fallback) {
		switch {
		case original != at.in:
		case at.index == 0:
			own.First = failed{own.First, err}
		default:
			own.Then[at.index-1] = failed{own.Then[at.index-1], err}
		}
	})
}

// IsFirst reports whether a position has the chain's first link.
func (c *Chain) IsFirst(at Position) bool { return slices.Contains(c.Links[0].route, at) }

// A failed stands in for an assignor, and returns err without calling it.
type failed struct {
	strategy.Assignor
	err error
}

func (f failed) Unwrap() strategy.Assignor { return f.Assignor }

func (f failed) Assign(context.Context, *strategy.Group) (strategy.Assignment, error) {
	return strategy.Assignment{}, f.err
}
