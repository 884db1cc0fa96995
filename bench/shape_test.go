package bench_test

import (
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func groupIn(t *testing.T, shape bench.Shape, phase string) *strategy.Group {
	t.Helper()
	group, err := shape.Group(t.Context(), phase, sticky.Assignor{})
	if err != nil {
		t.Fatalf("Group(%q) = %v, want no error", phase, err)
	}
	return group
}

func countOwned(t *testing.T, group *strategy.Group) (owned int) {
	t.Helper()
	table, err := strategy.Tabulate(group)
	if err != nil {
		t.Fatal(err)
	}

	for i := range table.Len() {
		if table.Keeper(i) >= 0 {
			owned++
		}
	}
	return owned
}

func TestShapeGivesAValidGroupInEveryPhase(t *testing.T) {
	shapes := []bench.Shape{
		{Topics: 3, Partitions: 5, Members: 4, Subscriptions: bench.Equal},
		{Topics: 9, Partitions: 5, Members: 6, Subscriptions: bench.Half, Capacities: 4},
		{Topics: 9, Partitions: 5, Members: 6, Subscriptions: bench.Nested},
		{Topics: 12, Partitions: 5, Members: 7, Subscriptions: bench.Disjoint, Skewed: true, Racks: 3, Seed: 9},
	}
	// In groups this small, a fifth of the members comes to one.
	addedMembers := map[string]int{"join": 1, "join-many": 1, "leave": -1, "leave-many": -1}

	for _, shape := range shapes {
		for _, phase := range bench.Phases {
			t.Run(shape.String()+"/"+phase, func(t *testing.T) {
				group := groupIn(t, shape, phase)

				if err := group.Check(); err != nil {
					t.Errorf("Check = %v, want no error", err)
				}
				if group.Canonical() != group {
					t.Error("Canonical returns a copy, want a group that is in canonical order already")
				}
				if got, want := len(group.Members), shape.Members+addedMembers[phase]; got != want {
					t.Errorf("members = %d, want %d", got, want)
				}
				if owned := countOwned(t, group); (owned == 0) != (phase == "fresh") {
					t.Errorf("owned partitions = %d, want none in a fresh group, and some in any other", owned)
				}

				if again := groupIn(t, shape, phase); !reflect.DeepEqual(again, group) {
					t.Errorf("second Group = %+v, want the same as the first: %+v", again, group)
				}
			})
		}
	}
}

func TestShapeRefusesAnUnknownPhase(t *testing.T) {
	if _, err := (bench.Shape{}).Group(t.Context(), "jion", sticky.Assignor{}); err == nil {
		t.Error(`Group("jion") = nil, want an error`)
	}
}

func TestShapeDrawsCapacitiesFromZeroToItsLimit(t *testing.T) {
	shape := bench.Shape{Topics: 1, Partitions: 1, Members: 100, Subscriptions: bench.Equal, Capacities: 3}

	group := groupIn(t, shape, "fresh")

	drawn := map[int32]bool{}
	for _, member := range group.Members {
		drawn[member.Capacity] = true
		if want := member.Capacity == 0; member.Draining != want {
			t.Errorf("capacity %d: Draining = %v, want %v", member.Capacity, member.Draining, want)
		}
	}
	if got, want := slices.Sorted(maps.Keys(drawn)), []int32{0, 1, 2, 3}; !slices.Equal(got, want) {
		t.Errorf("capacities = %v, want %v", got, want)
	}
}
