// Package load assigns partitions by the work that members measure. It moves
// partitions off members that cannot keep up, and otherwise leaves them alone:
//
//	Assignors: []strategy.Assignor{strategy.Cooperative(load.Assignor{})}
//
// Members of package consumer then measure their load by themselves. See
// docs/load.md.
package load

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/group/workload"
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
//
// Under bursty traffic, a partition's measured work is partly chance. As long as
// step 3 has left the partition counts even, sticky then does steps 1 and 2.
type Assignor struct{}

func init() {
	strategy.Register("load", strategy.Definition{
		Summary: "moves partitions off members that cannot keep up, by measured load; without measurements, as sticky",
		New:     func(strategy.Spec) (strategy.Assignor, error) { return Assignor{}, nil },
	})
}

// Name returns the protocol name, "load".
func (Assignor) Name() string { return "load" }

// Signals returns the load signals that the assignor uses.
func (Assignor) Signals() []string {
	return []string{
		strategy.SignalLoadBacklog, strategy.SignalLoadBurst, strategy.SignalLoadCost, strategy.SignalLoadDelay,
		strategy.SignalLoadPartitionSpeed, strategy.SignalLoadSlowdown, strategy.SignalLoadSpeed,
		strategy.SignalLoadWork,
	}
}

// Assign returns an assignment by the steps listed at [Assignor].
func (Assignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	p, err := solve(ctx, t)
	if err != nil {
		return strategy.Assignment{}, err
	}
	if p == nil || p.byCount {
		return sticky.Assignor{}.Assign(ctx, t.Group)
	}
	return t.Assignment(p.owner), nil
}

// solve returns nil if no load is measured.
func solve(ctx context.Context, t *strategy.Table) (*plan, error) {
	model := workload.ModelOf(t)
	if model == nil {
		return nil, nil
	}
	p := newPlan(t, model)
	uncertain := p.burst > 0 && p.hasEvenCounts()
	underused := p.underused()
	placed := p.place(ctx)
	followUp := strategy.HasPromises(ctx) // such a round only completes the moves of the previous one
	if !followUp {
		p.fill(ctx, underused, placed)
	}
	p.byCount = uncertain && (placed || slices.Contains(p.causes, causeFill))
	if !followUp && !placed {
		p.relieve(ctx)
	}
	return p, ctx.Err()
}
