package plugintest

import (
	"context"
	"errors"

	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// AllToFirst is the fallback assignor in tests. It assigns every partition to
// the first member, so its assignment differs from the sticky assignor's.
type AllToFirst struct{ roundrobin.Assignor }

// Assign implements [strategy.Assignor].
func (AllToFirst) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	owners := make([]int32, t.Len())
	return t.Assignment(owners), nil
}

// SmallGroup returns a group for which the plugin and the fallback return
// different assignments.
func SmallGroup() *strategy.Group {
	return &strategy.Group{
		Name: "g", Generation: 1, Leader: "a",
		Topics: []strategy.Topic{{Name: "orders", Partitions: 4}},
		Members: []strategy.Member{
			{ID: "a", Topics: []string{"orders"}, Generation: strategy.NoGeneration},
			{ID: "b", Topics: []string{"orders"}, Generation: strategy.NoGeneration},
		},
	}
}

// Constrained allows only the last member to own anything.
type Constrained struct {
	sticky.Assignor
	Fail func() // if set, Assign calls it and fails
}

// Inputs implements [strategy.InputUser].
func (Constrained) Inputs() []string { return []string{"member.labels.tier"} }

// Constraints implements [strategy.Constrainer].
func (Constrained) Constraints(_ context.Context, t *strategy.Table) (strategy.Constraints, error) {
	return strategy.Constraints{Eligible: func(m, _ int) bool { return m == len(t.Group.Members)-1 }}, nil
}

// Assign implements [strategy.Assignor].
func (c Constrained) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if c.Fail == nil {
		return sticky.Assignor{Within: c}.Assign(ctx, g)
	}
	c.Fail()
	return strategy.Assignment{}, errors.New("the cause")
}
