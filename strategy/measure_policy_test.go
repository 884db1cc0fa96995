package strategy

import (
	"context"
	"strings"
	"testing"
)

// fixedBalancer is an assignor that states the same Balance for every group.
type fixedBalancer struct {
	fixed
	balance Balance
}

func (f fixedBalancer) Balance(context.Context, *Table) (Balance, error) {
	f.balance.Assignor = f.Name()
	return f.balance, nil
}

// measureJoin measures the move of one of two partitions to a new member.
func measureJoin(t *testing.T, b Balance) (PolicyMetrics, error) {
	t.Helper()
	table := mustTabulate(t, oneTopic(2, reader("a", "t", 0, 1), reader("b", "t")))
	m, err := table.MeasureFor(t.Context(), fixedBalancer{balance: b}, assigned(ofT{"a": {0}, "b": {1}}))
	return m.Policy, err
}

func TestMeasureFor(t *testing.T) {
	exact := func(of string) PolicyMetrics {
		return PolicyMetrics{Balances: of, Max: 1, Min: 1, VoluntaryMinimum: 1, Known: true}
	}
	bounded := func(of string) PolicyMetrics {
		return PolicyMetrics{Balances: of, Max: 1, Min: 1, VoluntaryMinimum: 1, Bound: true}
	}
	cases := map[string]struct {
		balance Balance
		want    PolicyMetrics
	}{
		"plain counts": {},
		"gradual":      {balance: Balance{Gradual: true}, want: exact(BalancesPartitions)},
		"capacities":   {balance: Balance{Capacities: []float64{1, 1}}, want: exact(BalancesPartitions)},
		"topics":       {balance: Balance{Of: BalancesTopics}, want: exact(BalancesTopics)},
		"load":         {balance: Balance{Of: BalancesLoad}, want: bounded(BalancesLoad)},
		"unknown":      {balance: Balance{Of: BalancesUnknown}, want: bounded(BalancesUnknown)},
	}

	for name, c := range cases {
		got, err := measureJoin(t, c.balance)

		if err != nil || got != c.want {
			t.Errorf("%s: Policy, error = %+v, %v, want %+v", name, got, err, c.want)
		}
	}
}

func TestMeasureForRefusesAnInvalidBalance(t *testing.T) {
	const want = "needs a weight for each partition and a capacity for each member"
	for name, values := range map[string][]float64{
		"too few":   {1},
		"negative":  {1, -1},
		"too large": {1, 2 * MaxWeight},
	} {
		for _, b := range []Balance{{Weights: values}, {Capacities: values}} {
			_, err := measureJoin(t, b)

			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: MeasureFor with %+v = %v, want an error with %q", name, b, err, want)
			}
		}
	}
}
