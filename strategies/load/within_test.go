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

// ownersWithin assigns the group, and returns the index of each partition's
// owner, or -1.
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
	cases := map[string]struct {
		within strategy.Constraints
		want   []int32
	}{
		"eligible": {
			within: strategy.Constraints{Eligible: func(m, i int) bool { return m == 0 || i > 2 }},
			want:   []int32{0, 0, 0, 1, 1, 1, 1, 1},
		},
		"together": {
			within: strategy.Constraints{Together: func(i int) string { return strconv.Itoa(i / 2) }},
			want:   []int32{1, 1, 0, 0, 1, 1, 1, 1},
		},
		"both at their limit": {
			within: strategy.Constraints{Limit: func(int) int { return 4 }},
			want:   []int32{1, 0, 0, 0, 0, 1, 1, 1},
		},
		"a partition that nobody may own": {
			within: strategy.Constraints{Eligible: func(_, i int) bool { return i != 7 }},
			want:   []int32{1, 0, 0, 0, 1, 1, 1, -1},
		},
	}

	for name, c := range cases {
		if got := ownersWithin(t, g, c.within); !slices.Equal(got, c.want) {
			t.Errorf("%s: owners = %v, want %v", name, got, c.want)
		}
	}
}

func TestPrefersRackWithRoom(t *testing.T) {
	cases := map[string]struct {
		from member
		near float64 // the utilisation of member 2, which is in the partitions' rack
		want int32   // the owner of partition 0
	}{
		"draining":     {from: member{work: times(1, 0.3), draining: true}, near: 0.4, want: 2},
		"overloaded":   {from: member{work: times(4, 0.3), backlog: 1}, near: 0.4, want: 2},
		"without room": {from: member{work: times(1, 0.3), draining: true}, near: 0.6, want: 1},
		"keeping up":   {from: member{work: times(2, 0.3)}, near: 0.1, want: 0},
	}

	for name, c := range cases {
		g := groupOf(c.from, member{work: times(1, 0.1)}, member{work: times(1, c.near)})
		g.Topics[0].Racks = slices.Repeat([][]string{{"near"}}, int(g.Topics[0].Partitions))
		for m, rack := range []string{"far", "far", "near"} {
			g.Members[m].Rack = rack
		}

		got := ownersWithin(t, g, strategy.Constraints{})

		if got[0] != c.want {
			t.Errorf("%s: owners = %v, want %d first", name, got, c.want)
		}
	}
}

func TestRulesBalanceAsLoadDoes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		config := rapid.SampledFrom([]rules.Config{
			{},
			{Eligible: `partition.topic == "a" || member.id != "m0"`},
			{Together: "partition.number"},
			{Limit: "4"},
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
			t.Fatalf("Assign = %+v, %v, want %+v", got, err, want)
		}
	})
}
