package strategy

import (
	"context"
	"strings"
	"testing"
)

// fixedBalancer is an assignor that states the same Balance for every group.
type fixedBalancer struct {
	answering
	balance Balance
}

func (f fixedBalancer) Balance(context.Context, *Table) (Balance, error) {
	f.balance.Assignor = f.Name()
	return f.balance, nil
}

// measureJoin measures the move of one of two partitions to a new member.
func measureJoin(t *testing.T, b Balance) (PolicyMetrics, error) {
	t.Helper()
	g := &Group{Topics: []Topic{{Name: "t", Partitions: 2}}, Members: []Member{reads("a", "t", 0, 1), reads("b", "t")}}
	table, err := Tabulate(g)
	if err != nil {
		t.Fatal(err)
	}
	m, err := table.MeasureFor(t.Context(), fixedBalancer{balance: b}, gives(map[string][]int32{"a": {0}, "b": {1}}))
	return m.Policy, err
}

func TestMeasureFor(t *testing.T) {
	even := func(of string, known bool) PolicyMetrics {
		return PolicyMetrics{Balances: of, Max: 1, Min: 1, VoluntaryMinimum: 1, Known: known, Bound: !known}
	}
	for name, c := range map[string]struct {
		balance Balance
		want    PolicyMetrics
	}{
		"plain counts": {},
		"gradual":      {Balance{Gradual: true}, even(BalancesPartitions, true)},
		"capacities":   {Balance{Capacities: []float64{1, 1}}, even(BalancesPartitions, true)},
		"topics":       {Balance{Of: BalancesTopics}, even(BalancesTopics, true)},
		"load":         {Balance{Of: BalancesLoad}, even(BalancesLoad, false)},
		"unknown":      {Balance{Of: BalancesUnknown}, even(BalancesUnknown, false)},
	} {
		got, err := measureJoin(t, c.balance)
		if err != nil || got != c.want {
			t.Errorf("%s: Policy, error = %+v, %v, want %+v", name, got, err, c.want)
		}
	}
}

func TestMeasureForRefusesAnInvalidBalance(t *testing.T) {
	const want = "needs a weight for each partition and a capacity for each member"
	for _, list := range [][]float64{{1}, {1, -1}, {1, 2 * MaxWeight}} {
		for _, b := range []Balance{{Weights: list}, {Capacities: list}} {
			_, err := measureJoin(t, b)
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%+v: error = %v, want it to contain %q", b, err, want)
			}
		}
	}
}
