package strategytest_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

// firstComes assigns everything to the first member listed, so its result
// depends on the input order.
type firstComes struct{}

func (firstComes) Name() string { return "first-comes" }

func (firstComes) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}

	owner := make([]int32, t.Len())
	for n := range t.Group.Topics {
		reader := first(g, t, n)
		for i := t.Base(n); i < t.Base(n+1); i++ {
			owner[i] = reader
		}
	}
	return t.Assignment(owner), ctx.Err()
}

// first finds the first subscriber in g.Members. A correct assignor would use
// t.Group.Members, which is sorted.
func first(g *strategy.Group, t *strategy.Table, topic int) int32 {
	for _, m := range g.Members {
		for k := range t.Group.Members {
			if t.Group.Members[k].ID == m.ID && t.Subscribed(k, topic) {
				return int32(k)
			}
		}
	}
	return strategy.NoOwner
}

// Use Check outside tests. In a test, use Run, which has a subtest per rule.
func ExampleCheck() {
	err := strategytest.Check(func() strategy.Assignor { return firstComes{} })

	broken := map[string]bool{}
	for _, err := range err.(interface{ Unwrap() []error }).Unwrap() {
		if f, ok := errors.AsType[*strategytest.Fault](err); ok {
			broken[f.Rule] = true
		}
	}
	fmt.Println("broken rules:", broken)
	// Output: broken rules: map[deterministic:true]
}

// An assignor that leaves partitions unassigned passes the checks only if an
// option allows that.
func ExampleOptions() {
	options := strategytest.Options{Ineligible: true}
	err := options.Check(func() strategy.Assignor { return strategy.Cooperative(nobody{}) })
	fmt.Println(err)
	// Output: <nil>
}

// The type "nobody" is an assignor that leaves every partition unassigned, with
// ReasonIneligible.
type nobody struct{}

func (nobody) Name() string { return "nobody" }

func (nobody) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}

	var a strategy.Assignment
	for i := range t.Len() {
		if topic, p := t.Locate(i); len(t.Subscribers(topic)) > 0 {
			a.Unassigned = append(a.Unassigned, strategy.Unassigned{
				Topic: t.Group.Topics[topic].Name, Partition: p, Reason: strategy.ReasonIneligible,
			})
		}
	}
	a.Members = t.Assignment(t.Unowned()).Members
	return a, ctx.Err()
}
