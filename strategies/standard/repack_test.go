package standard_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// measuredTopics returns a measured group with topics of the given sizes.
func measuredTopics(members int, sizes ...int) *strategy.Group {
	g := &strategy.Group{Generation: 2}
	var names []string
	for n, size := range sizes {
		names = append(names, fmt.Sprint("t", n))
		g.Topics = append(g.Topics, strategy.Topic{
			Name: names[n], Partitions: int32(size),
			Signals: map[string][]float64{strategy.SignalLoadWork: slices.Repeat([]float64{0.01}, size)},
		})
	}

	for m := range members {
		g.Members = append(g.Members, strategy.Member{ID: fmt.Sprint("m", m), Topics: names, Generation: 1})
	}
	return g
}

func giveTopic(g *strategy.Group, member, topic int) {
	whole := strategy.TopicPartitions{Topic: g.Topics[topic].Name}
	for p := range g.Topics[topic].Partitions {
		whole.Partitions = append(whole.Partitions, p)
	}
	g.Members[member].Owned = append(g.Members[member].Owned, whole)
}

func wholeTopicsWithin(t *strategy.Table, limits []int) strategy.Constraints {
	return strategy.Constraints{
		Together: func(i int) string { return t.Name(i).Topic },
		Limit:    func(m int) int { return limits[m] },
	}
}

func constrainedAssignors(c strategy.Constraints) map[string]strategy.Assignor {
	return map[string]strategy.Assignor{
		"sticky":      sticky.Assignor{Within: always(c)},
		"load":        load.Assignor{Within: always(c)},
		"last resort": quietFallback(outOfOrder{always(c)}),
	}
}

func TestWholeTopicsAreRepacked(t *testing.T) {
	const policy = "together: partition.topic\nlimit: 12\n"
	grown := measuredTopics(3, 2, 2, 2, 12)
	for m := range grown.Members {
		giveTopic(grown, m, m)
	}
	groups := map[string]*strategy.Group{"new topic": grown, "exact fit": measuredTopics(2, 6, 6, 4, 4, 4)}

	for shape, g := range groups {
		table, _ := strategy.Tabulate(g)
		assignors := constrainedAssignors(wholeTopicsWithin(table, []int{12, 12, 12}))
		for _, more := range []string{"", "balance: load", "weight: partition.number + 1", "options: {max_moves: 0}"} {
			assignors["rules "+more] = parseRules(t, policy+more)
		}

		for name, by := range assignors {
			a := validAssignment(t, by, g)
			if len(a.Unassigned) > 0 {
				t.Errorf("%s, %s: got %d unassigned, want 0", shape, name, len(a.Unassigned))
			}
		}
	}
}

// drawPackable returns a group whose topics fit the limits in at least one way.
func drawPackable(seed uint64) (*strategy.Table, strategy.Constraints) {
	random := rand.New(rand.NewPCG(seed, 2))
	limits := make([]int, 2+random.IntN(3))
	sizes := make([]int, 3+random.IntN(6))
	for n := range sizes {
		sizes[n] = 1 + random.IntN(6)
		limits[random.IntN(len(limits))] += sizes[n]
	}

	g := measuredTopics(len(limits), sizes...)
	g.Members[0].Draining = random.IntN(4) == 0
	for n := range sizes {
		if random.IntN(4) > 0 {
			giveTopic(g, random.IntN(len(limits)), n)
		}
	}

	t, _ := strategy.Tabulate(g)
	return t, wholeTopicsWithin(t, limits)
}

// A cooperative group comes to rest with every topic assigned.
func TestRepackedGroupsSettle(t *testing.T) {
	const mostRounds = 5
	for seed := range uint64(constrainedSeeds()) {
		start, c := drawPackable(seed)
		for name, by := range constrainedAssignors(c) {
			table := start
			var a strategy.Assignment
			for range mostRounds {
				a = validAssignment(t, strategy.Cooperative(by), table.Group)
				table = afterRound(table.Group, &a, seed%2 == 0)
			}

			if len(a.Unassigned) > 0 {
				t.Errorf("seed %d, %s: got %d unassigned or withheld, want 0", seed, name, len(a.Unassigned))
			}
		}
	}
}
