package rules

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/strategies/internal/loadplan"
	"github.com/assignkit/assignkit/strategy"
)

var (
	_ strategy.Balancer = (*Assignor)(nil)
	_ strategy.Balancer = (*File)(nil)
)

// Balance returns the values of the rules weight and capacity, or the measured
// load; see [strategy.Balancer].
func (a *Assignor) Balance(ctx context.Context, t *strategy.Table) (b strategy.Balance, err error) {
	switch {
	case a.config.ByLoad:
		b = loadplan.Balance(a.Name(), t)
	case a.weight != nil || a.capacity != nil:
		_, b, err = a.problem(ctx, t)
	}
	if !slices.ContainsFunc(b.Weights, func(w float64) bool { return w > 0 }) {
		b.Weights = nil // the solver then counts partitions
	}
	for m, capacity := range b.Capacities {
		b.Capacities[m] = min(capacity, strategy.MaxWeight)
	}
	if a.config.PerTopic {
		b.Of = strategy.BalancesTopics
	}
	b.Assignor = a.Name()
	b.Gradual = a.config.MaxMoves != 0
	return b, err
}

// Balance reloads the file if it has changed, and calls [Assignor.Balance].
func (f *File) Balance(ctx context.Context, t *strategy.Table) (strategy.Balance, error) {
	return f.rulesFor(ctx).Balance(ctx, t)
}
