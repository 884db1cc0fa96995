// Package loadplan implements the load assignor, whose comment lists the steps.
// It is apart from package load so that rules can use it without registering
// the names "load" and "sticky", which a program may have given to others.
package loadplan

import (
	"context"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

// A Counter assigns and explains by partition counts, within its constraints.
type Counter interface {
	strategy.Assignor
	strategy.Explainer
}

// Signals returns the signals that Assign uses.
func Signals() []string {
	return []string{
		strategy.SignalLoadBacklog, strategy.SignalLoadBurst, strategy.SignalLoadCost, strategy.SignalLoadDelay,
		strategy.SignalLoadPartitionSpeed, strategy.SignalLoadSlowdown, strategy.SignalLoadSpeed,
		strategy.SignalLoadWork,
	}
}

// Balance returns the measured work and speeds, if there are any.
func Balance(name string, t *strategy.Table) strategy.Balance {
	model := workload.ModelOf(t)
	if model == nil {
		return strategy.Balance{Assignor: name}
	}
	b := strategy.Balance{Assignor: name, Of: strategy.BalancesLoad, Weights: model.Work}
	for _, member := range model.Members {
		b.Capacities = append(b.Capacities, min(member.Speed, strategy.MaxWeight))
	}
	return b
}

// Assign assigns by measured load, within the counter's constraints. The counter
// itself assigns while the load is unknown or uncertain.
func Assign(ctx context.Context, counter Counter, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	p, err := solve(ctx, counter, t)
	if err != nil {
		return strategy.Assignment{}, err
	}
	switch {
	case p == nil:
		return counter.Assign(ctx, t.Group)
	case p.byCount != "":
		return p.counted()
	}
	return p.assignment(), nil
}

// solve returns nil if no load is measured.
func solve(ctx context.Context, counter Counter, t *strategy.Table) (*plan, error) {
	model := workload.ModelOf(t)
	if model == nil {
		return nil, nil
	}
	c, err := strategy.ConstraintsOf(ctx, counter, t)
	if err != nil {
		return nil, err
	}
	p := newPlan(t, model, c)
	p.counted = sync.OnceValues(func() (strategy.Assignment, error) { return counter.Assign(ctx, t.Group) })
	uncertain := p.burst > 0 && p.hasEvenCounts()
	underused := p.underused()
	placed, err := p.place(ctx, underused)
	if err != nil {
		return nil, err
	}
	followUp := strategy.HasPromises(ctx) // such a round only completes the moves of the previous one
	if !followUp {
		p.fill(ctx, underused, placed)
	}
	if uncertain && (placed || slices.Contains(p.causes, causeFill)) {
		counted, err := p.counted()
		if err != nil {
			return nil, err
		}
		if p.wouldKeep(ctx, &counted) {
			p.byCount = "the traffic is bursty, and no member has needed relief"
		}
	}
	if !followUp && !placed {
		p.relieve(ctx)
	}
	if p.hasUnplaced() { // units of unequal size may fit the limits in another arrangement
		counted, err := p.counted()
		if err != nil {
			return nil, err
		}
		if len(counted.Unassigned) < len(p.assignment().Unassigned) {
			p.byCount = "more partitions fit the limits that way"
		}
	}
	return p, ctx.Err()
}
