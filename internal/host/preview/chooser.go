package preview

import "github.com/assignkit/assignkit/strategy"

// A Chooser is an assignor that forwards Assign to the assignor that it wraps,
// or to a substitute, as a group does whose members offer several.
type Chooser interface {
	// Choose returns the assignor that handles g. It precedes each Assign.
	Choose(g *strategy.Group) (a strategy.Assignor, substitute bool)
}
