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

// oneUnit is an assignor whose partitions all belong together.
type oneUnit struct{ fixedBalancer }

func (oneUnit) Unit(*Group, *Topic, int32) string { return "all" }

func TestMeasureForCountsSplitUnits(t *testing.T) {
	table := mustTabulate(t, oneTopic(3, reader("a", "t"), reader("b", "t"), reader("c", "t")))
	assignor := oneUnit{fixedBalancer{balance: Balance{Of: BalancesPartitions}}}
	for want, owners := range []ofT{{"a": {0, 1, 2}, "b": {}, "c": {}}, {"a": {0}, "b": {1}, "c": {2}}} {
		m, err := table.MeasureFor(t.Context(), assignor, assigned(owners))
		if err != nil || m.Policy.Split != want {
			t.Errorf("%v: Split = %d, %v, want %d", owners, m.Policy.Split, err, want)
		}
	}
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

// Each member has a whole topic, so the totals are even and the topics are not.
func TestMeasureForJudgesByWhatTheAssignorBalances(t *testing.T) {
	table := mustTabulate(t, &Group{
		Topics:  []Topic{{Name: "t", Partitions: 2}, {Name: "u", Partitions: 2}},
		Members: []Member{reader("a", "t u"), reader("b", "t u")},
	})
	assignment := table.Assignment([]int32{0, 0, 1, 1})

	for of, wantRegret := range map[string]bool{BalancesPartitions: false, BalancesTopics: true} {
		balancer := fixedBalancer{balance: Balance{Of: of, Capacities: []float64{1, 1}}}

		m, err := table.MeasureFor(t.Context(), balancer, &assignment)

		if err != nil || (m.Policy.Regret > 0) != wantRegret {
			t.Errorf("balancing %s: Regret, error = %v, %v, want a regret: %t", of, m.Policy.Regret, err, wantRegret)
		}
	}
}

func TestMeasureForCountsADrainingMemberOnlyWithALoad(t *testing.T) {
	cases := map[string]struct {
		second   Member
		owners   []int32
		max, min float64
	}{
		"an idle member":                {second: reader("b", "t"), owners: []int32{0, 0, 0}, max: 3},
		"an idle draining member":       {second: draining(reader("b", "t")), owners: []int32{0, 0, 0}, max: 3, min: 3},
		"a draining member with a load": {second: draining(reader("b", "t")), owners: []int32{0, 0, 1}, max: 2, min: 1},
	}

	for name, c := range cases {
		table := mustTabulate(t, oneTopic(3, reader("a", "t"), c.second))
		assignment := table.Assignment(c.owners)
		balancer := fixedBalancer{balance: Balance{Capacities: []float64{1, 1}}}

		m, err := table.MeasureFor(t.Context(), balancer, &assignment)

		if err != nil || m.Policy.Max != c.max || m.Policy.Min != c.min {
			t.Errorf("%s: Max, Min, error = %v, %v, %v, want %v, %v",
				name, m.Policy.Max, m.Policy.Min, err, c.max, c.min)
		}
	}
}
