package strategy_test

import (
	"reflect"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func firstOffered(c strategy.Choice) *strategy.Member { return c.Members[0] }

func eagerFirst() strategy.Assignor {
	return strategy.Choose("eager", firstOffered).(strategy.Wrapper).Unwrap()
}

func TestDeclarationsChangeNothingElse(t *testing.T) {
	limit := strategy.ConstraintsFunc(func(*strategy.Table) strategy.Constraints {
		return strategy.Constraints{Limit: func(int) int { return 3 }}
	})
	table, err := strategy.Tabulate(&strategy.Group{
		Topics:  []strategy.Topic{{Name: "t", Partitions: 4}},
		Members: []strategy.Member{{ID: "a", Topics: []string{"t"}}, {ID: "b", Topics: []string{"t"}}},
	})
	if err != nil {
		t.Fatal(err)
	}

	// observe returns all that a declaration must leave as it is.
	observe := func(a strategy.Assignor) (strategy.Assignment, []any) {
		assignment, err := a.Assign(t.Context(), table.Group)
		if err != nil {
			t.Fatal(err)
		}
		e, err := strategy.Explain(t.Context(), a, table.Group, &assignment, strategy.TopicPartition{Topic: "t"})
		if err != nil {
			t.Fatal(err)
		}
		_, isFallback := a.(*strategy.FallbackAssignor)
		isConstrained := strategy.ConstrainerOf(a) != nil
		return assignment, []any{a.Name(), strategy.ProtocolOf(a), isConstrained, isFallback, assignment, e}
	}

	for _, plain := range []strategy.Assignor{
		strategy.Choose("first", firstOffered),
		strategy.ChooseWithin("limited", limit, firstOffered),
		eagerFirst(),
		strategy.Fallback(strategy.Choose("chain", firstOffered), eagerFirst()),
	} {
		a := strategy.WithSignals(plain, "rate")
		a = strategy.WithBalance(a, strategy.BalancesPartitions)
		a = strategy.WithSignals(a, "lag")

		assignment, got := observe(a)
		if _, want := observe(plain); !reflect.DeepEqual(got, want) {
			t.Errorf("with declarations: %+v, want %+v", got, want)
		}

		if got, want := strategy.SignalsOf(a), []string{"lag", "rate"}; !slices.Equal(got, want) {
			t.Errorf("%s: signals = %v, want %v", a.Name(), got, want)
		}
		if got := strategy.SignalsOf(plain); len(got) > 0 {
			t.Errorf("%s: the original's signals = %v, want none", a.Name(), got)
		}

		m, err := table.MeasureFor(t.Context(), a, &assignment)
		if err != nil || m.Policy.Balances == strategy.BalancesUnknown {
			t.Errorf("%s: metrics = %+v, %v, want a known aim", a.Name(), m, err)
		}
	}
}

func TestDeclarationsRefuseMistakes(t *testing.T) {
	for name, declare := range map[string]func(){
		"signals of nil": func() { strategy.WithSignals(nil, "lag") },
		"an empty name":  func() { strategy.WithSignals(eagerFirst(), "") },
		"balance of nil": func() { strategy.WithBalance(nil, strategy.BalancesTopics) },
		"weights":        func() { strategy.WithBalance(eagerFirst(), strategy.BalancesWeight) },
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if recover() == nil {
					t.Error("the call returned, want a panic")
				}
			}()
			declare()
		})
	}
}
