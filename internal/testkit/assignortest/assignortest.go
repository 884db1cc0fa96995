// Package assignortest has assignors that the tests of several hosts share.
package assignortest

import (
	"context"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// Strict wraps an assignor. It fails unless the group has a leader and a new
// generation, as in a rebalance.
type Strict struct{ strategy.Assignor }

// Unwrap returns the wrapped assignor.
func (s Strict) Unwrap() strategy.Assignor { return s.Assignor }

// Assign checks the group, and calls the wrapped assignor.
func (s Strict) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if !slices.ContainsFunc(g.Members, func(m strategy.Member) bool { return m.ID == g.Leader }) {
		return strategy.Assignment{}, fmt.Errorf("the leader is %q, want a member", g.Leader)
	}
	for _, m := range g.Members {
		if last := max(m.Generation, 0); g.Generation <= last {
			return strategy.Assignment{}, fmt.Errorf("the generation is %d, want more than %d", g.Generation, last)
		}
	}
	return s.Assignor.Assign(ctx, g)
}
