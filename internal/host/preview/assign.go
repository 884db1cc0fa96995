package preview

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/strategy"
)

// Assign calls an assignor outside a round, under [guard.Watch]. It returns a
// panic as an error, and abandons the call once ctx ends.
func Assign(ctx context.Context, a strategy.Assignor, g *strategy.Group) (strategy.Assignment, error) {
	return guard.AwaitWatched(ctx, "Assign", func() (strategy.Assignment, error) { return a.Assign(ctx, g) })
}

// Own returns the group in the next generation, with each member owning its
// partitions from the given assignment. The result shares memory with both
// arguments.
func Own(g *strategy.Group, a *strategy.Assignment) *strategy.Group {
	next := *g
	next.Members = slices.Clone(g.Members)
	for i := range next.Members {
		member := &next.Members[i]
		member.Owned = a.Members[member.ID]
		member.Generation = g.Generation
	}
	next.Generation++
	return &next
}
