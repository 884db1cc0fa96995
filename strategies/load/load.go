package load

import (
	"context"

	"github.com/assignkit/assignkit/internal/optional"
	"github.com/assignkit/assignkit/strategies/internal/loadplan"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// Assignor is the load assignor. It is stateless and safe for concurrent use.
// Without load measurements, it assigns as [sticky.Assignor] does. With
// measurements, it takes these steps:
//
//  1. Partitions without an owner, and those of draining members, go to the
//     least utilised subscribers.
//  2. A member without partitions gets its share of the work. If capacities
//     differ, so does a member that has much less than its share.
//  3. A member that stays behind gives up partitions, if others have room.
//     So does a busy member whose records wait, to one with fewer partitions.
//
// Step 3 is left out if step 1 placed a partition. Steps 2 and 3 are left out
// in a follow-up round, which only completes the moves of the previous one.
//
// Under bursty traffic, a partition's measured work is partly chance. As long as
// step 3 has left the partition counts even, sticky then does steps 1 and 2,
// unless the next rebalance would change its assignment.
//
// A partition that moves goes to a replica's rack if a member there has room.
// Racks never cause a move.
type Assignor struct {
	// Within, if not nil, states constraints that every step keeps. It may be a
	// [strategy.ConstraintsFunc], or an assignor such as a rules file.
	Within strategy.Constrainer
}

func (a Assignor) sticky() sticky.Assignor { return sticky.Assignor{Within: a.Within} }

func init() {
	strategy.Register("load", strategy.Definition{
		Summary: "moves partitions off members that cannot keep up, by measured load; without measurements, as sticky",
		New:     func(strategy.Spec) (strategy.Assignor, error) { return Assignor{}, nil },
	})
}

// Name returns the protocol name, "load".
func (Assignor) Name() string { return "load" }

// Signals returns the load signals that the assignor uses, and those of Within.
func (a Assignor) Signals() []string {
	return append(loadplan.Signals(), a.sticky().Signals()...)
}

// Inputs returns the inputs that Within reads; see [strategy.InputUser].
func (a Assignor) Inputs() []string { return a.sticky().Inputs() }

var _ optional.ConstraintDelegator[strategy.Constrainer] = Assignor{}

// ConstrainedBy returns Within; see [strategy.ConstrainerOf].
func (a Assignor) ConstrainedBy() strategy.Constrainer { return a.Within }

// Balance returns the measured work and speeds, if there are any; see
// [strategy.Balancer].
func (a Assignor) Balance(_ context.Context, t *strategy.Table) (strategy.Balance, error) {
	return loadplan.Balance(a.Name(), t), nil
}

// Assign returns an assignment by the steps listed at [Assignor].
func (a Assignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	answer, err := loadplan.Assign(ctx, a.sticky(), g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	err = optional.MarkIntended(ctx, a.Within, g, answer.Unassigned)
	return answer, err
}

// Explain says which of the steps listed at [Assignor] placed a partition. It
// computes the assignment again.
func (a Assignor) Explain(
	ctx context.Context, g *strategy.Group, answer *strategy.Assignment, of strategy.TopicPartition,
) (strategy.Explanation, error) {
	return loadplan.Explain(ctx, a.Name(), a.sticky(), g, answer, of)
}
