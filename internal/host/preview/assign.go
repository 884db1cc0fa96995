package preview

import (
	"context"

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/strategy"
)

// Assign calls an assignor outside a round, under [guard.Watch]. It returns a
// panic as an error, and abandons the call once ctx ends.
func Assign(ctx context.Context, a strategy.Assignor, g *strategy.Group) (strategy.Assignment, error) {
	return guard.AwaitWatched(ctx, "Assign", func() (strategy.Assignment, error) { return a.Assign(ctx, g) })
}
