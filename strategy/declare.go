package strategy

import (
	"context"
	"fmt"
	"slices"
)

// WithSignals returns the assignor as a [SignalUser] that also uses the named
// signals, such as [SignalLag]. An assignor gets only the signals that it
// declares, in a live group and in a preview. Its name, protocol and other
// interfaces stay the same. WithSignals panics if a is nil or a name is empty.
func WithSignals(a Assignor, names ...string) Assignor {
	if a == nil || slices.Contains(names, "") {
		panic("strategy: WithSignals needs an assignor, and names that are not empty")
	}
	return declare(a, func(d declaration) Assignor { return &withSignals{d, slices.Clone(names)} })
}

// WithBalance declares how previews and benchmarks judge an assignor; it
// balances nothing. It returns the assignor as a [Balancer], which assigns
// exactly as before. The aim is [BalancesPartitions] or [BalancesTopics]; for
// weights, implement Balancer. WithBalance panics if a is nil, or on any other
// aim.
func WithBalance(a Assignor, of string) Assignor {
	if a == nil {
		panic("strategy: WithBalance needs an assignor")
	}
	if of != BalancesPartitions && of != BalancesTopics {
		panic(fmt.Sprintf("strategy: WithBalance needs BalancesPartitions or BalancesTopics, not %q", of))
	}
	return declare(a, func(d declaration) Assignor { return &withBalance{d, of} })
}

// declare wraps an assignor inside [Cooperative] and [Fallback], which look at
// the type of what they get.
func declare(a Assignor, wrap func(declaration) Assignor) Assignor {
	switch a := a.(type) {
	case cooperative:
		return cooperative{declare(a.inner, wrap)}
	case *FallbackAssignor:
		copied := *a
		copied.First = declare(a.First, wrap)
		return &copied
	}
	return wrap(declaration{a})
}

// A declaration is a wrapper that changes no assignment.
type declaration struct{ Assignor }

func (d declaration) Unwrap() Assignor { return d.Assignor }

func (d declaration) Explain(ctx context.Context, g *Group, a *Assignment, of TopicPartition) (Explanation, error) {
	return Explain(ctx, d.Assignor, g, a, of)
}

type withSignals struct {
	declaration
	names []string
}

func (w *withSignals) Signals() []string {
	signals := SignalsOf(w.Assignor)
	signals = append(signals, w.names...)
	return signals
}

type withBalance struct {
	declaration
	of string
}

func (w *withBalance) Balance(context.Context, *Table) (Balance, error) {
	return Balance{Assignor: w.Name(), Of: w.of}, nil
}
