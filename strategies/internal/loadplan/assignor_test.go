package loadplan

import (
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func counterWithin(c strategy.Constraints) Counter {
	return sticky.Assignor{Within: strategy.ConstraintsFunc(func(*strategy.Table) strategy.Constraints { return c })}
}

func TestBalance(t *testing.T) {
	cases := map[string]struct {
		members             []member
		weights, capacities []float64
	}{
		"no load is measured": {members: []member{{work: times(2, 0)}}},
		"measured load": {
			members:    []member{{work: []float64{0.1, 0.2}}, {speed: 2}},
			weights:    []float64{0.1, 0.2},
			capacities: []float64{1, 2},
		},
	}

	for name, c := range cases {
		got := Balance("load", tableOf(t, c.members...))
		if !slices.Equal(got.Weights, c.weights) || !slices.Equal(got.Capacities, c.capacities) {
			t.Errorf("%s: Balance = %+v, want weights %v and capacities %v", name, got, c.weights, c.capacities)
		}
	}
}

func TestAssign(t *testing.T) {
	skewed := []float64{0.4, 0.2, 0.2, 0.2}
	cases := map[string]struct {
		members []member
		want    []int // each member's partition count
	}{
		"by count without measurements": {members: []member{{work: times(4, 0)}, {}}, want: []int{2, 2}},
		"by load under smooth traffic":  {members: []member{{work: skewed}, {}}, want: []int{3, 1}},
		"by count under bursty traffic": {members: []member{{work: skewed, burst: 3}, {}}, want: []int{2, 2}},
		"by count if that also relieves a member": {
			members: []member{{}, {work: skewed, backlog: 1, burst: 3}},
			want:    []int{2, 2},
		},
		"no relief in a round that places a partition": {
			members: []member{
				{work: times(4, 0.25), backlog: 1}, {work: times(4, 0.1)}, {work: times(1, 0.1), left: true},
			},
			want: []int{4, 5},
		},
	}

	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			g := tableOf(t, c.members...).Group

			answer, err := Assign(t.Context(), sticky.Assignor{}, g)
			if err != nil {
				t.Fatal(err)
			}

			var counts []int
			for _, m := range g.Members {
				counts = append(counts, answer.Count(m.ID))
			}
			if !slices.Equal(counts, c.want) {
				t.Errorf("partition counts = %v, want %v", counts, c.want)
			}
		})
	}
}

func TestExplain(t *testing.T) {
	behind := member{work: times(4, 0.25), backlog: 1}
	light := member{work: times(4, 0.1)}
	departed := member{work: times(1, 0.2), left: true}

	cases := map[string]struct {
		members []member
		within  strategy.Constraints
		of      int32 // the partition to explain
		decided strategy.Objective
		why     string
	}{
		"it stays": {
			members: []member{light, light},
			decided: strategy.ObjectiveMovement,
			why:     "keep up. It takes 10% of a member. In utilisation, m0 goes from 40% to 40%.",
		},
		"its owner is behind": {
			members: []member{behind, light},
			decided: strategy.ObjectiveBalance,
			why: "Its owner is behind, and another member has room. It takes 25% of a member. " +
				"In utilisation, m0 goes from 100% to 75%, and m1 goes from 40% to 65%.",
		},
		"it had no owner": {
			members: []member{departed, light, behind},
			decided: strategy.ObjectiveBalance,
			why:     "with the most room. It takes 20% of a member. In utilisation, m0 goes from 40% to 60%.",
		},
		"it had no owner, and racks are known": {
			members: []member{departed, {work: light.work, rack: "near"}, behind},
			decided: strategy.ObjectiveBalance,
			why:     "in a replica's rack if one has room",
		},
		"a member joins": {
			members: []member{{work: times(2, 0.4), rack: "near"}, {}},
			decided: strategy.ObjectiveBalance,
			why:     "less than its share",
		},
		"its owner is crowded": {
			members: []member{{work: times(8, 0.12), burst: 2}, light},
			decided: strategy.ObjectiveBalance,
			why:     "keeps records waiting",
		},
		"its owner is too slow": {
			members: []member{{work: times(1, 0.3), backlog: 1, speed: 0.2}, light},
			decided: strategy.ObjectiveBalance,
			why:     "too slow",
		},
		"its owner makes room": {
			members: []member{{work: times(2, 0.55), backlog: 1}, {work: []float64{0.4, 0.3}}},
			of:      3,
			decided: strategy.ObjectiveBalance,
			why:     "makes room for a larger partition",
		},
		"its owner is above the limit": {
			members: []member{light, {work: times(1, 0.1)}},
			within:  limit(3),
			of:      3,
			decided: strategy.ObjectiveLimit,
			why:     "above its partition limit",
		},
		"no other member subscribes": {members: []member{light}, decided: strategy.ObjectiveSubscription},
		"the other member is draining": {
			members: []member{light, {draining: true}},
			decided: strategy.ObjectiveDraining,
		},
		"the other member is not eligible": {
			members: []member{light, light},
			within:  strategy.Constraints{Eligible: func(m, i int) bool { return m == 0 || i > 0 }},
			decided: strategy.ObjectiveEligibility,
		},
	}

	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			g := tableOf(t, c.members...).Group
			counter := counterWithin(c.within)
			answer, err := Assign(t.Context(), counter, g)
			if err != nil {
				t.Fatal(err)
			}

			of := strategy.TopicPartition{Topic: "t", Partition: c.of}
			e, err := Explain(t.Context(), "load", counter, g, &answer, of)

			if err != nil || e.Decided != c.decided || !strings.Contains(e.Why, c.why) {
				t.Errorf("Decided, Why, error = %s, %q, %v, want %s and %q", e.Decided, e.Why, err, c.decided, c.why)
			}
		})
	}
}

// The plan leaves both partitions where they are, but the assignment swaps
// them. Only the plan's reasons mention utilisation.
func TestExplainGivesNoCauseForAnotherAssignment(t *testing.T) {
	table := tableOf(t, member{work: times(1, 0.1)}, member{work: times(1, 0.1)})
	swapped := table.Assignment([]int32{1, 0})

	e, err := Explain(t.Context(), "load", sticky.Assignor{}, table.Group, &swapped, table.Name(0))

	if err != nil || strings.Contains(e.Why, "utilisation") {
		t.Errorf("Why, error = %q, %v, want a reason that is derived from the assignment", e.Why, err)
	}
}
