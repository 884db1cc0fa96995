package chance

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/simulation"
	_ "github.com/assignkit/assignkit/strategies/standard"
	"github.com/assignkit/assignkit/strategy"
)

func TestOrders(t *testing.T) {
	for _, test := range []struct {
		name   string
		orders Orders
		want   []string
	}{
		{
			"a count",
			Orders{Free: []Member{{ID: "a"}, {ID: "b"}, {ID: "c"}}},
			[]string{"a b c", "a c b", "b a c", "b c a", "c a b", "c b a"},
		},
		{
			"names keep their order",
			Orders{Fixed: []string{"a", "b"}, Free: []Member{{ID: "n"}}},
			[]string{"a b n", "a n b", "n a b"},
		},
		{
			"a client id",
			Orders{Fixed: []string{"a-1", "w-1", "z-1"}, Free: []Member{{ID: "n", Prefix: "w-"}}},
			[]string{"a-1 n w-1 z-1", "a-1 w-1 n z-1"},
		},
		{
			"a client id that begins with another",
			Orders{Fixed: []string{"w-x-1"}, Free: []Member{{ID: "n", Prefix: "w-"}, {ID: "x", Prefix: "w-x-"}}},
			[]string{"n w-x-1 x", "n x w-x-1", "w-x-1 n x", "w-x-1 x n", "x n w-x-1", "x w-x-1 n"},
		},
	} {
		orders, all := test.orders.Try(len(test.want))
		var got []string
		for order := range orders {
			got = append(got, strings.Join(order, " "))
		}
		slices.Sort(got)
		if !all || !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, all = %v; want all of %q", test.name, got, all, test.want)
		}
	}
}

func TestSampleBeginsWithExtremesAndRepeats(t *testing.T) {
	o := Orders{Fixed: []string{"a", "b", "c"}, Free: []Member{{ID: "x"}, {ID: "y"}}}
	orders, all := o.Try(10)
	got := slices.Collect(orders)

	want := [][]string{{"a", "b", "c", "x", "y"}, {"y", "x", "a", "b", "c"}}
	if all || len(got) != 10 || !reflect.DeepEqual(got[:2], want) {
		t.Errorf("got %v, all = %v; want 10 orders of more, beginning with %v", got, all, want)
	}
	if again := slices.Collect(orders); !reflect.DeepEqual(again, got) {
		t.Errorf("the second sample is %v, want %v", again, got)
	}
}

// drawScenario draws members that are partly static, and every kind of event that
// flags can give.
func drawScenario(t *rapid.T) *simulation.Scenario {
	partitions := rapid.Int32Range(1, 12).Draw(t, "partitions")
	s := &simulation.Scenario{Group: strategy.Group{
		Topics:  []strategy.Topic{{Name: "a", Partitions: partitions}, {Name: "b", Partitions: 5}},
		Members: simulation.NewMembers(nil, rapid.IntRange(1, 5).Draw(t, "members")),
	}}
	for i := range s.Group.Members {
		if m := &s.Group.Members[i]; rapid.IntRange(0, 3).Draw(t, "static") == 0 {
			m.InstanceID = m.ID
		}
	}

	for i := range rapid.IntRange(0, 5).Draw(t, "events") {
		members := []string{rapid.SampledFrom([]string{"member-1*", "member-2*", "*"}).Draw(t, "pattern")}
		capacity := rapid.Int32Range(0, 3).Draw(t, "capacity")
		s.Events = append(s.Events, rapid.SampledFrom([]simulation.Event{
			simulation.Join{Count: 2},
			simulation.Leave{Members: members},
			simulation.Restart{Members: members},
			simulation.Deploy{Members: members, Surge: i % 2},
			simulation.Set{Members: members, Capacity: &capacity},
			simulation.Set{Members: members, Topics: []string{"a"}},
			simulation.Grow{By: map[string]int32{"a": 3}},
			simulation.Create{Topics: []strategy.Topic{{Name: fmt.Sprint("c", i), Partitions: 3}}},
			simulation.Delete{Topics: []string{"b"}},
		}).Draw(t, "event"))

		if s.Check() != nil {
			s.Events = s.Events[:len(s.Events)-1]
		}
	}
	return s
}

// In the old order, a script gives all that the scenario gave.
func TestScriptRepeatsScenario(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawScenario(t)
		spec := rapid.SampledFrom([]string{"range-even", "roundrobin", "sticky", "sticky?cooperative"}).Draw(t, "spec")
		a, err := strategy.Parse(spec)
		if err != nil {
			t.Fatal(err)
		}
		want, err := simulation.Run(t.Context(), s, spec, a)
		if err != nil {
			t.Fatal(err)
		}

		ids := map[string]bool{}
		for _, step := range want.Steps {
			for _, m := range step.Group.Members {
				ids[m.ID] = true
			}
		}
		got, err := NewScript(s, want).Run(t.Context(), slices.Sorted(maps.Keys(ids)), a)
		if err != nil {
			t.Fatal(err)
		}

		for i, w := range want.Steps {
			g := got.Steps[i]
			if !sameOwners(g, w) || !slices.Equal(g.Moved, w.Moved) || g.Metrics != w.Metrics || g.Rounds != w.Rounds {
				t.Fatalf("step %d (%s) = %+v, want %+v", i, w.Event, g, w)
			}
		}
	})
}

func sameOwners(a, b simulation.Step) bool { return SameOwners(a.Group, &a.Assignment, &b.Assignment) }
