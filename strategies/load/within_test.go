package load_test

import (
	"reflect"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

func ownersWithin(t *testing.T, g *strategy.Group, c strategy.Constraints) []int32 {
	t.Helper()
	within := strategy.ConstraintsFunc(func(*strategy.Table) strategy.Constraints { return c })
	a, err := load.Assignor{Within: within}.Assign(t.Context(), g)
	if err != nil {
		t.Fatal(err)
	}
	table, _ := strategy.Tabulate(g)
	return table.Owners(&a)
}

func TestReliefWithinConstraints(t *testing.T) {
	g := groupOf(member{work: times(4, 0.3), backlog: 1}, member{work: times(4, 0.05)})
	for name, c := range map[string]struct {
		strategy.Constraints
		want []int32
	}{
		"eligible": {
			strategy.Constraints{Eligible: func(m, i int) bool { return m == 0 || i > 2 }},
			[]int32{0, 0, 0, 1, 1, 1, 1, 1},
		},
		"together": {
			strategy.Constraints{Together: func(i int) string { return strconv.Itoa(i / 2) }},
			[]int32{1, 1, 0, 0, 1, 1, 1, 1},
		},
		"both at their limit": {
			strategy.Constraints{Limit: func(int) int { return 4 }},
			[]int32{1, 0, 0, 0, 0, 1, 1, 1},
		},
		"a partition that nobody may own": {
			strategy.Constraints{Eligible: func(_, i int) bool { return i != 7 }},
			[]int32{1, 0, 0, 0, 1, 1, 1, -1},
		},
	} {
		if got := ownersWithin(t, g, c.Constraints); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestPrefersRackWithRoom(t *testing.T) {
	for name, c := range map[string]struct {
		from member
		near float64 // the utilisation of member 2, which is in the partitions' rack
		want int32
	}{
		"draining":     {member{work: times(1, 0.3), draining: true}, 0.4, 2},
		"overloaded":   {member{work: times(4, 0.3), backlog: 1}, 0.4, 2},
		"without room": {member{work: times(1, 0.3), draining: true}, 0.6, 1},
		"keeping up":   {member{work: times(2, 0.3)}, 0.1, 0},
	} {
		g := groupOf(c.from, member{work: times(1, 0.1)}, member{work: times(1, c.near)})
		g.Topics[0].Racks = slices.Repeat([][]string{{"near"}}, int(g.Topics[0].Partitions))
		for m, rack := range []string{"far", "far", "near"} {
			g.Members[m].Rack = rack
		}
		if got := ownersWithin(t, g, strategy.Constraints{}); got[0] != c.want {
			t.Errorf("%s: the owners are %v; want %d first", name, got, c.want)
		}
	}
}

func TestRulesBalanceAsLoadDoes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		config := rapid.SampledFrom([]rules.Config{
			{}, {Eligible: `partition.topic == "a" || member.id != "m0"`}, {Together: "partition.number"}, {Limit: "4"},
		}).Draw(t, "rules")
		config.Name = "p"
		config.ByLoad = true
		byRules, err := rules.New(config)
		if err != nil {
			t.Fatal(err)
		}
		g := drawGroup(t)
		got, err := byRules.Assign(t.Context(), g)
		want, _ := load.Assignor{Within: byRules}.Assign(t.Context(), g)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, %v; want %+v", got, err, want)
		}
	})
}
