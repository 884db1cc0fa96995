// Package loadplan implements the load assignor, whose comment lists the steps.
// It is apart from package load so that rules can use it without registering
// the names "load" and "sticky", which a program may have given to others.
package loadplan

import (
	"context"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/internal/call"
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

	balance := strategy.Balance{Assignor: name, Of: strategy.BalancesLoad, Weights: model.Work}
	for _, member := range model.Members {
		balance.Capacities = append(balance.Capacities, min(member.Speed, strategy.MaxWeight))
	}
	return balance
}

// Assign assigns by measured load, within the counter's constraints. The counter
// itself assigns while the load is unknown or uncertain.
func Assign(ctx context.Context, counter Counter, g *strategy.Group) (strategy.Assignment, error) {
	table, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	planned, err := solve(ctx, counter, table)
	if err != nil {
		return strategy.Assignment{}, err
	}

	switch {
	case planned == nil:
		return counter.Assign(ctx, table.Group)
	case planned.byCount != "":
		return planned.counted()
	}
	return planned.assignment(), nil
}

// solve runs the steps listed at load.Assignor, and returns nil if no load is
// measured. If the plan's byCount is set, the caller must use the counter's
// assignment instead.
func solve(ctx context.Context, counter Counter, table *strategy.Table) (*plan, error) {
	model := workload.ModelOf(table)
	if model == nil {
		return nil, nil
	}
	constraints, err := strategy.ConstraintsOf(ctx, counter, table)
	if err != nil {
		return nil, err
	}

	draft := newPlan(table, model, constraints)
	draft.counted = sync.OnceValues(func() (strategy.Assignment, error) { return counter.Assign(ctx, table.Group) })

	// Judge the group as it is now, before any partition is placed. Under
	// bursty traffic the measured work is partly chance, and even counts
	// suggest that no member has needed relief so far.
	uncertain := draft.burst > 0 && draft.hasEvenCounts()
	underused := draft.underused()

	placed, err := draft.place(ctx, underused)
	if err != nil {
		return nil, err
	}

	// A follow-up round only completes the moves of the previous one.
	followUp := call.From(ctx).Promises
	if !followUp {
		draft.fill(ctx, underused, placed)
	}

	// If partitions must move anyway, prefer counts to uncertain measurements.
	if uncertain && (placed || slices.Contains(draft.causes, causeFill)) {
		counted, err := draft.counted()
		if err != nil {
			return nil, err
		}
		if draft.wouldKeep(ctx, &counted) {
			draft.byCount = "the traffic is bursty, and no member has needed relief"
		}
	}

	if !followUp && !placed {
		draft.relieve(ctx)
	}

	// Units of unequal size may fit the limits in another arrangement.
	if draft.hasUnplaced() {
		counted, err := draft.counted()
		if err != nil {
			return nil, err
		}
		if len(counted.Unassigned) < len(draft.assignment().Unassigned) {
			draft.byCount = "more partitions fit the limits that way"
		}
	}

	// The steps stop silently when ctx is done, leaving the plan unfinished.
	return draft, ctx.Err()
}
