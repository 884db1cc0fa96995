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
func (a *Assignor) Balance(ctx context.Context, table *strategy.Table) (balance strategy.Balance, err error) {
	switch {
	case a.config.ByLoad:
		balance = loadplan.Balance(a.Name(), table)
	case a.weight != nil || a.capacity != nil:
		_, balance, err = a.problem(ctx, table)
	}

	if !slices.ContainsFunc(balance.Weights, func(w float64) bool { return w > 0 }) {
		balance.Weights = nil // the solver then counts partitions
	}
	for m, capacity := range balance.Capacities {
		balance.Capacities[m] = min(capacity, strategy.MaxWeight)
	}

	if a.config.PerTopic {
		balance.Of = strategy.BalancesTopics
	}
	balance.Assignor = a.Name()
	balance.Host = a.config.Host
	balance.Gradual = a.config.MaxMoves != 0
	return balance, err
}

// Balance reloads the file if it has changed, and calls [Assignor.Balance].
func (f *File) Balance(ctx context.Context, t *strategy.Table) (strategy.Balance, error) {
	return f.rulesFor(ctx).Balance(ctx, t)
}
