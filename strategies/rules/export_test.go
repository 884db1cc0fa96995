package rules

import (
	"context"

	"github.com/assignkit/assignkit/strategy"
)

// Evaluate evaluates all rules on a group, without running the solver.
func Evaluate(ctx context.Context, a *Assignor, t *strategy.Table) error {
	_, _, err := a.problem(ctx, t)
	return err
}
