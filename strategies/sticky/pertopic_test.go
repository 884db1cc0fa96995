package sticky_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

// perTopicCost ranks assignments by misplaced partitions, the classes' squares,
// the totals' squares and moves. A topic without the signal class is one class.
func perTopicCost(table *strategy.Table, owner []int32) []int64 {
	c := costOf(table, owner, false)
	parts := map[[2]int][]int32{}
	for i := range owner {
		topic, partition := table.Locate(i)
		class := [2]int{topic}
		if values := table.Group.Topics[topic].Signals["class"]; len(values) > 0 {
			class[1] = int(values[partition])
		}
		if parts[class] == nil {
			parts[class] = table.Unowned()
		}
		parts[class][i] = owner[i]
	}

	var topics int64
	for _, part := range parts {
		alone := costOf(table, part, false)
		topics += alone[costSquares] + 12*alone[costDrainingSquares]
	}
	return []int64{c[costMisplaced], topics, c[costSquares] + 12*c[costDrainingSquares], c[costMoves]}
}

// bestPerTopicCost tries every eligible owner for the partitions from i on.
func bestPerTopicCost(table *strategy.Table, c strategy.Constraints, owner []int32, i int) []int64 {
	if i == len(owner) {
		return perTopicCost(table, owner)
	}

	topic, _ := table.Locate(i)
	candidates := slices.DeleteFunc(slices.Clone(table.Subscribers(topic)), func(m int32) bool {
		return c.Eligible != nil && !c.Eligible(int(m), i)
	})
	if len(candidates) == 0 {
		candidates = []int32{strategy.NoOwner}
	}

	best := []int64{math.MaxInt64}
	for _, m := range candidates {
		owner[i] = m
		if cost := bestPerTopicCost(table, c, owner, i+1); slices.Compare(cost, best) < 0 {
			best = cost
		}
	}
	return best
}

// byParity gives even partitions to even members, and odd ones to odd members.
var byParity = strategy.ConstraintsFunc(func(*strategy.Table) strategy.Constraints {
	return strategy.Constraints{Eligible: func(member, partition int) bool { return member%2 == partition%2 }}
})

func TestPerTopicMatchesBruteForce(t *testing.T) {
	matchBruteForce(t, sticky.Assignor{PerTopic: true}, drawSmall)
}

func matchBruteForce(t *testing.T, unconstrained sticky.Assignor, draw func(*rapid.T) *strategy.Group) {
	t.Helper()
	property(t, tune.Cases(5_000), func(t *rapid.T) {
		g := draw(t)
		table, err := strategy.Tabulate(g)
		if err != nil {
			t.Fatal(err)
		}
		a := unconstrained
		var c strategy.Constraints
		if rapid.IntRange(0, 2).Draw(t, "constrained") == 0 {
			a.Within = byParity
			c = byParity(table)
		}

		answer := assign(t, a, g)
		got := perTopicCost(table, table.Owners(&answer))
		want := bestPerTopicCost(table, c, table.Unowned(), 0)
		if !slices.Equal(got, want) || answer.Stopped != "" {
			t.Fatalf("misplaced, squares of classes, of totals, moves = %v (stopped: %q), want %v",
				got, answer.Stopped, want)
		}

		if len(answer.Unassigned) == 0 { // settle waits for every partition
			_, rounds, _ := settle(t, strategy.Cooperative(a), g)
			if rounds > 2 {
				t.Fatalf("settled in %d rounds, want at most 2", rounds)
			}
		}

		// Previews must tell the optimum from any other assignment.
		plain := assign(t, sticky.Assignor{Within: a.Within}, g)
		for _, judged := range []*strategy.Assignment{&answer, &plain} {
			m, err := table.MeasureFor(t.Context(), a, judged)
			even := slices.Equal(perTopicCost(table, table.Owners(judged))[:3], want[:3])
			p := m.Policy
			if err != nil || !p.Known || (p.Regret == 0) != even || int64(p.VoluntaryMinimum) != want[3] {
				t.Fatalf("Policy, error = %+v, %v, want even %v and a minimum of %d moves", p, err, even, want[3])
			}
		}
	})
}

func TestPerTopicKeepsTheContract(t *testing.T) {
	strategytest.Options{Patience: time.Minute}.Run(t,
		func() strategy.Assignor { return strategy.Cooperative(sticky.Assignor{PerTopic: true}) })
}

// lopsided has even totals, but each member owns a whole topic.
func lopsided() *strategy.Group {
	g := &strategy.Group{Topics: []strategy.Topic{{Name: "busy", Partitions: 4}, {Name: "idle", Partitions: 4}}}
	for i, topic := range []string{"busy", "idle"} {
		g.Members = append(g.Members, strategy.Member{
			ID: fmt.Sprint("m", i), Topics: []string{"busy", "idle"},
			Owned: []strategy.TopicPartitions{{Topic: topic, Partitions: []int32{0, 1, 2, 3}}},
		})
	}
	return g
}

func TestPerTopicPrefersRacks(t *testing.T) {
	g := lopsided()
	g.Topics[0].Racks = [][]string{{"b"}, {"a"}, {"b"}, {"a"}}
	g.Members[0].Rack = "a"
	g.Members[1].Rack = "b"

	answer := assign(t, sticky.Assignor{PerTopic: true}, g)

	if got := answer.Members["m0"][0].Partitions; !slices.Equal(got, []int32{1, 3}) {
		t.Errorf("m0 keeps %v of busy, want [1 3], which are in its rack", got)
	}
}

func TestPerTopicExplainsMoveBySpread(t *testing.T) {
	g := lopsided()
	a := sticky.Assignor{PerTopic: true}
	answer := assign(t, a, g)

	e, err := strategy.Explain(t.Context(), a, g, &answer, strategy.TopicPartition{Topic: "busy", Partition: 3})

	want := "m1 has busy-3 so that the topic is even, which ranks above even totals. " +
		"If m0 took busy-3, it would have 3 of that topic and m1 would have 1. The topic would be less even."
	if err != nil || e.Decided != strategy.ObjectiveSpread || e.Why != want {
		t.Errorf("Decided, Why, error = %s, %q, %v, want spread and %q", e.Decided, e.Why, err, want)
	}
}

func TestPerTopicRefusesOtherOptions(t *testing.T) {
	for _, other := range []string{"tolerance=1", "host=host", "locality"} {
		_, err := strategy.Parse("sticky?per_topic&" + other)
		if err == nil || !strings.Contains(err.Error(), "per_topic cannot be combined") {
			t.Errorf("with %s: error = %v, want a refusal by name", other, err)
		}
	}

	limited := strategy.ConstraintsFunc(func(*strategy.Table) strategy.Constraints {
		return strategy.Constraints{Limit: func(int) int { return 5 }}
	})
	_, err := sticky.Assignor{PerTopic: true, Within: limited}.Assign(t.Context(), lopsided())
	if err == nil || !strings.Contains(err.Error(), "Limit cannot be combined with PerTopic") {
		t.Errorf("with Limit: error = %v, want a refusal by name", err)
	}
}
