package strategy_test

import (
	"context"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

// lastTakesAll gives every partition to the last member, whatever the assignor
// inside has decided.
type lastTakesAll struct{ strategy.Assignor }

func (w lastTakesAll) Unwrap() strategy.Assignor { return w.Assignor }

func (w lastTakesAll) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	inner, err := w.Assignor.Assign(ctx, g)
	if err != nil {
		return inner, err
	}
	table, err := strategy.Tabulate(g)
	if err != nil {
		return inner, err
	}

	owner := table.Owners(&inner)
	for i := range owner {
		owner[i] = int32(len(table.Group.Members) - 1)
	}
	return table.Assignment(owner), nil
}

func TestCooperativeWithholdsForAWrapper(t *testing.T) {
	function := strategy.Choose("fewest", fewest)
	failed := func(f strategy.Failure) { t.Errorf("the fallback got %v, want no failure", f.Err) }
	for name, inner := range map[string]strategy.Assignor{
		"around a function": function,
		"around a fallback": &strategy.FallbackAssignor{First: function, OnFailure: failed},
	} {
		t.Run(name, func(t *testing.T) {
			assignor := strategy.Cooperative(lastTakesAll{inner})
			group := &strategy.Group{
				Topics: []strategy.Topic{{Name: "orders", Partitions: 4}},
				Members: []strategy.Member{
					{ID: "a", Topics: []string{"orders"}, Owned: []strategy.TopicPartitions{ordersOf(0, 1, 2, 3)}},
					{ID: "b", Topics: []string{"orders"}},
				},
			}

			group, first := round(t, assignor, group)
			_, second := round(t, assignor, group)

			if len(first.Unassigned) != 4 || second.Count("b") != 4 {
				t.Errorf("rounds = %+v and %+v, want all withheld and then with b", first, second)
			}
			if assignor.Name() != function.Name() {
				t.Errorf("Name = %q, want %q as without Cooperative", assignor.Name(), function.Name())
			}
		})
	}
}

// ownersOnly rebuilds the inner assignor's result from its owners, and so loses
// the list of withheld partitions.
type ownersOnly struct{ strategy.Assignor }

func (w ownersOnly) Unwrap() strategy.Assignor { return w.Assignor }

func (w ownersOnly) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	inner, err := w.Assignor.Assign(ctx, g)
	if err != nil {
		return inner, err
	}
	table, err := strategy.Tabulate(g)
	if err != nil {
		return inner, err
	}
	return table.Assignment(table.Owners(&inner)), nil
}

func TestCooperativeWithholdsInPlaceOfTheWrappedAssignor(t *testing.T) {
	assignor := strategy.Cooperative(ownersOnly{strategy.Choose("first", firstOffered)})

	_, assignment := round(t, assignor, billing())

	want := []strategy.Unassigned{{Topic: "orders", Partition: 2, Reason: strategy.ReasonWithheld, For: "billing-1"}}
	if !slices.Equal(assignment.Unassigned, want) {
		t.Errorf("Unassigned = %+v, want %+v", assignment.Unassigned, want)
	}
}
