package rules_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// goldOnly keeps the first partition from the members that are not gold.
const goldOnly = `member.labels.tier == "gold" || partition.number > 0`

// tiered returns a group in which member m has the given capacity, and owns the
// next counts[m] partitions of each topic. Even members are gold.
func tiered(topics int, capacities []int32, counts []int32) *strategy.Group {
	g := &strategy.Group{}
	for topic := range topics {
		g.Topics = append(g.Topics, strategy.Topic{Name: "t" + strconv.Itoa(topic)})
	}

	for m, count := range counts {
		member := strategy.Member{
			ID: fmt.Sprintf("m%03d", m), Capacity: capacities[m], Generation: 1,
			Labels: map[string]string{"tier": []string{"gold", "silver"}[m%2]},
		}
		for i := range g.Topics {
			topic := &g.Topics[i]
			owned := strategy.TopicPartitions{Topic: topic.Name}
			for range count {
				owned.Partitions = append(owned.Partitions, topic.Partitions)
				topic.Partitions++
			}
			member.Topics = append(member.Topics, topic.Name)
			member.Owned = append(member.Owned, owned)
		}
		g.Members = append(g.Members, member)
	}
	return g
}

// settle assigns a group, and makes the result its members' ownership. It
// returns their counts, and how many partitions have left an owner.
func settle(t rapid.TB, a strategy.Assignor, g *strategy.Group) (counts []int, moves int) {
	t.Helper()
	answer, err := a.Assign(context.Background(), g)
	if err != nil || answer.Stopped != "" {
		t.Fatalf("Assign() stopped at %q with %v, want a complete result", answer.Stopped, err)
	}
	table, err := strategy.Tabulate(g)
	if err != nil {
		t.Fatalf("Tabulate() = %v, want no error", err)
	}

	for i, owner := range table.Owners(&answer) {
		if was := table.Keeper(i); was >= 0 && was != int(owner) {
			moves++
		}
	}
	g.Members = slices.Clone(g.Members)
	for m := range g.Members {
		g.Members[m].Owned = answer.Members[g.Members[m].ID]
		counts = append(counts, strategy.Count(g.Members[m].Owned))
	}
	return counts, moves
}

func TestJoinReachesTheOptimum(t *testing.T) {
	for name, c := range map[string]struct {
		config rules.Config
		topics int
	}{
		"eligible":     {config: rules.Config{Eligible: goldOnly}, topics: 1},
		"no tolerance": {config: rules.Config{Eligible: goldOnly, Tolerance: -1}, topics: 1},
		"same weights": {config: rules.Config{Eligible: goldOnly, Weight: "3"}, topics: 1},
		"loose limit":  {config: rules.Config{Eligible: goldOnly, Limit: "8"}, topics: 1},
		"units":        {config: rules.Config{Together: "partition.number"}, topics: 2},
	} {
		g := tiered(c.topics, []int32{1, 1, 2, 1}, []int32{3, 3, 6, 0})

		counts, moves := settle(t, mustNew(t, c.config), g)

		slices.Sort(counts)
		want := []int{2 * c.topics, 2 * c.topics, 3 * c.topics, 5 * c.topics}
		if !slices.Equal(counts, want) || moves != 2*c.topics {
			t.Errorf("%s: got %v in %d moves, want %v in %d", name, counts, moves, want, 2*c.topics)
		}
	}
}

func TestToleranceDecidesWhetherAnythingMoves(t *testing.T) {
	for name, c := range map[string]struct {
		config rules.Config
		counts []int32
		want   []int
	}{
		"within the default": {
			config: rules.Config{Eligible: goldOnly}, counts: []int32{102, 98}, want: []int{102, 98},
		},
		"beyond the default": {
			config: rules.Config{Eligible: goldOnly}, counts: []int32{103, 97}, want: []int{100, 100},
		},
		"none": {
			config: rules.Config{Eligible: goldOnly, Tolerance: -1}, counts: []int32{101, 99}, want: []int{100, 100},
		},
		"wide": {config: rules.Config{Eligible: goldOnly, Tolerance: 0.25}, counts: []int32{5, 3}, want: []int{5, 3}},
		"units": {
			config: rules.Config{Together: "int(partition.number / 2)", Tolerance: 0.25},
			counts: []int32{10, 6}, want: []int{10, 6},
		},
		"without rules": {config: rules.Config{Tolerance: 0.25}, counts: []int32{5, 3}, want: []int{5, 3}},
		"as sticky":     {counts: []int32{101, 99}, want: []int{100, 100}},
	} {
		got, _ := settle(t, mustNew(t, c.config), tiered(1, []int32{1, 1}, c.counts))

		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// Every member's fair share is 50, so 49 and 51 are exactly at the tolerance.
func TestLoadsAtTheEdgeOfTheToleranceStay(t *testing.T) {
	policy := mustNew(t, rules.Config{Eligible: "true"})
	for seed := range uint64(tune.Cases(4000)) {
		random := rand.New(rand.NewPCG(seed, 0))
		g := &strategy.Group{Topics: []strategy.Topic{{Name: "t"}, {Name: "u"}, {Name: "v"}}}
		for m, load := range []int32{51, 49, 50, 50, 50, 50}[:3+random.IntN(4)] {
			member := strategy.Member{ID: strconv.Itoa(m)}
			first, count := random.IntN(2), random.Int32N(load)
			for i, count := range []int32{count, load - count} {
				topic := &g.Topics[first+i]
				owned := strategy.TopicPartitions{Topic: topic.Name}
				for range count {
					owned.Partitions = append(owned.Partitions, topic.Partitions)
					topic.Partitions++
				}
				member.Topics = append(member.Topics, topic.Name)
				member.Owned = append(member.Owned, owned)
			}
			g.Members = append(g.Members, member)
		}

		if counts, moves := settle(t, policy, g); moves > 0 {
			t.Errorf("seed %d: got %d moves to %v, want none", seed, moves, counts)
		}
	}
}

// sparse returns a group in which many members' fair share is less than one
// partition.
func sparse(random *rand.Rand) *strategy.Group {
	g := &strategy.Group{Topics: []strategy.Topic{{Name: "t"}, {Name: "u"}, {Name: "v"}}}
	for m := range 3 + random.IntN(4) {
		g.Members = append(g.Members, strategy.Member{ID: strconv.Itoa(m), Capacity: 1 + random.Int32N(3)})
	}

	for i := range g.Topics {
		topic := &g.Topics[i]
		for m := range g.Members {
			if random.IntN(2) == 0 {
				continue
			}
			member := &g.Members[m]
			member.Topics = append(member.Topics, topic.Name)
			if random.IntN(2) == 0 {
				owned := strategy.TopicPartitions{Topic: topic.Name, Partitions: []int32{topic.Partitions}}
				member.Owned = append(member.Owned, owned)
				topic.Partitions++
			}
		}
		topic.Partitions += random.Int32N(2)
	}
	return g
}

// In a group this small, one partition is far more than the default tolerance.
func TestToleranceExcusesNoWholePartitionInASmallGroup(t *testing.T) {
	policy := mustNew(t, rules.Config{Eligible: "true"})
	for seed := range uint64(tune.Cases(100_000)) {
		g := sparse(rand.New(rand.NewPCG(seed, 0)))
		same := *g
		want, _ := settle(t, sticky.Assignor{}, &same)

		got, _ := settle(t, policy, g)

		if !slices.Equal(got, want) {
			t.Errorf("seed %d: got %v, want sticky's %v", seed, got, want)
		}
	}
}

// drawConstrained returns a group whose units are all alike, and its rules.
func drawConstrained(t *rapid.T, most int32) (*strategy.Group, rules.Config) {
	members := rapid.IntRange(1, 6).Draw(t, "members")
	g := tiered(rapid.IntRange(1, 3).Draw(t, "topics"),
		rapid.SliceOfN(rapid.Int32Range(1, 5), members, members).Draw(t, "capacities"),
		rapid.SliceOfN(rapid.Int32Range(0, most), members, members).Draw(t, "counts"))
	config := rules.Config{
		Eligible: rapid.SampledFrom([]string{
			"", goldOnly, `member.labels.tier == "gold" || partition.number % 3 != 1`,
			`partition.number != 2 || member.id == "m001"`, `hash(member.id + string(partition.number)) % 3 > 0`,
		}).Draw(t, "eligible"),
		Together: rapid.SampledFrom([]string{"", "partition.number"}).Draw(t, "together"),
	}

	for m := range g.Members {
		member := &g.Members[m]
		member.Draining = rapid.IntRange(0, 7).Draw(t, "draining") == 7
		if rapid.IntRange(0, 3).Draw(t, "new") == 3 {
			member.Owned = nil
		}
		if config.Together == "" {
			member.Topics = member.Topics[rapid.IntRange(0, len(g.Topics)-1).Draw(t, "first topic"):]
		}
	}
	return g, config
}

func TestEqualUnitsAreAssignedAsSticky(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g, config := drawConstrained(t, 8)
		config.Tolerance = -1
		config.Weight = rapid.SampledFrom([]string{"", "2.5"}).Draw(t, "weight")
		policy := mustNewRapid(t, config)

		got, err := policy.Assign(t.Context(), g)
		if err != nil {
			t.Fatalf("Assign() = %v, want no error", err)
		}

		want, err := sticky.Assignor{Within: policy}.Assign(t.Context(), g)
		if err != nil || !reflect.DeepEqual(got.Members, want.Members) {
			t.Fatalf("Assign() = %v, want sticky's %v (%v)", got.Members, want.Members, err)
		}
		table, err := strategy.Tabulate(g)
		if err != nil {
			t.Fatalf("Tabulate() = %v, want no error", err)
		}
		metrics, err := table.MeasureFor(t.Context(), policy, &got)
		p := verdict.OfAssignment(&metrics, &got).PolicyMetrics
		if err != nil || p.Violations > 0 || p.Known && (p.Regret > 0 || !p.Bound && p.Excess > 0) {
			t.Fatalf("MeasureFor() = %+v, %v, want no regret and no excess", p, err)
		}
	})
}

// Whatever the tolerance, a rolling deploy moves no more than sticky would from
// the same state, and the next rebalance moves nothing.
func TestRollingDeployMovesNothingNeedlessly(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g, config := drawConstrained(t, 60)
		config.Tolerance = rapid.SampledFrom([]float64{-1, 0, 0.1, 0.4}).Draw(t, "tolerance")
		policy := mustNewRapid(t, config)
		rebalance := func() {
			same := *g
			_, most := settle(t, sticky.Assignor{Within: policy}, &same)
			if _, moves := settle(t, policy, g); moves > most {
				t.Fatalf("got %d moves, want at most sticky's %d", moves, most)
			}
			if counts, moves := settle(t, policy, g); moves > 0 {
				t.Fatalf("a settled group got %d moves to %v, want none", moves, counts)
			}
		}

		rebalance()
		for range len(g.Members) {
			restarted := g.Members[0]
			restarted.Owned = nil
			g.Members = g.Members[1:]
			rebalance()
			g.Members = append(g.Members, restarted)
			rebalance()
		}
	})
}

func mustNewRapid(t *rapid.T, config rules.Config) *rules.Assignor {
	config.Name = "test"
	config.Logger = quiet
	a, err := rules.New(config)
	if err != nil {
		t.Fatalf("New() = %v, want no error", err)
	}
	return a
}

// doubled returns a group of 20,000 partitions whose four members become eight.
func doubled() *strategy.Group {
	return tiered(1, slices.Repeat([]int32{1}, 8), []int32{5000, 5000, 5000, 5000, 0, 0, 0, 0})
}

func TestLargeGroupIsBalancedWithinTheBudget(t *testing.T) {
	counts, moves := settle(t, mustNew(t, rules.Config{Eligible: goldOnly}), doubled())

	if want := slices.Repeat([]int{2500}, 8); !slices.Equal(counts, want) || moves != 10_000 {
		t.Errorf("got %v in %d moves, want %v in 10000", counts, moves, want)
	}
}

func TestLocalSearchBalancesALargeGroupWithinTheBudget(t *testing.T) {
	policy := mustNew(t, rules.Config{Eligible: goldOnly, Prefer: `member.labels.tier == "gold" ? 1 : 0`})

	got, err := policy.Assign(t.Context(), doubled())

	if err != nil || got.Stopped != "" {
		t.Errorf("Stopped, error = %q, %v, want neither", got.Stopped, err)
	}
}

func BenchmarkDoubledGroup(b *testing.B) {
	g := doubled()
	policy := mustNew(b, rules.Config{Eligible: goldOnly})
	for _, a := range []strategy.Assignor{policy, sticky.Assignor{Within: policy}} {
		b.Run(a.Name(), func(b *testing.B) {
			for b.Loop() {
				if _, err := a.Assign(b.Context(), g); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
