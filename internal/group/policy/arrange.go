package policy

import (
	"context"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/strategy"
)

// Arrange is [handover.Arrange] with an assignor's units. If they are not known
// before the timeout, it announces all moves, postpones none, and also returns
// an error.
func Arrange(
	ctx context.Context, assignor strategy.Assignor, timeout time.Duration,
	j *protocol.Join, g *strategy.Group, a *strategy.Assignment, timing handover.Timing,
) (*strategy.Assignment, map[string]protocol.UserData, error) {
	if !handover.CanPostpone(j) {
		return a, handover.Announce(j, g, a, timing), nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	own := g.Clone() // the call may outlast the timeout
	units, err := guard.Await(ctx, func() (strategy.UnitProvider, error) {
		return strategy.UnitsOf(ctx, assignor, own)
	})
	if err != nil {
		err = fmt.Errorf("no move waits for OnPrepare, as the assignor's units are unknown: %w", err)
		return a, handover.Announce(j, g, a, timing), err
	}
	policy := handover.Policy{Units: units}
	if handover.IsPreparing(j) {
		policy.Within, err = ConstraintsOf(ctx, assignor, timeout, g)
	}
	if err != nil {
		policy.Within.Eligible = func(_, _ int) bool { return false }
		err = fmt.Errorf("no partition gets a temporary owner, as the constraints are unknown: %w", err)
	}
	sent, hints := handover.Arrange(j, g, a, policy, timing)
	return sent, hints, err
}

// ConstraintsOf is [strategy.ConstraintsOf] with a timeout.
func ConstraintsOf(
	ctx context.Context, assignor strategy.Assignor, timeout time.Duration, g *strategy.Group,
) (strategy.Constraints, error) {
	if strategy.ConstrainerOf(assignor) == nil {
		return strategy.Constraints{}, nil
	}
	t, err := strategy.Tabulate(g.Clone()) // the call may outlast the timeout
	if err != nil {
		return strategy.Constraints{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return guard.Await(ctx, func() (strategy.Constraints, error) { return strategy.ConstraintsOf(ctx, assignor, t) })
}
