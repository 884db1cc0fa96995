package bench_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestMain(m *testing.M) {
	tune.LessGC()
	m.Run()
}

func TestTotalSumsMovesAndKeepsTheWorstBalance(t *testing.T) {
	result := run(t, "autoscale/divisors", roundrobin.Assignor{}, bench.Options{Keep: true})

	want := bench.Total{Steps: len(result.Steps), Most: 1, Min: result.Steps[0].Metrics.Min}
	for i, step := range result.Steps {
		m := step.Metrics
		if moves := len(result.Simulation.Steps[i].Moved); step.Moved != moves || m.Voluntary+m.Forced != moves {
			t.Errorf("step %d: Moved, Voluntary+Forced = %d, %d, want both %d",
				i, step.Moved, m.Voluntary+m.Forced, moves)
		}

		want.Rounds += step.Rounds
		want.Voluntary += m.Voluntary
		want.VoluntaryMinimum += m.VoluntaryMinimum
		want.Excess += m.Excess
		want.Forced += m.Forced
		want.Placed += m.Placed
		want.Disturbed += step.Disturbed

		want.Max = max(want.Max, m.Max)
		want.Min = min(want.Min, m.Min)
		want.Skew = max(want.Skew, m.Skew)
		want.CV = max(want.CV, m.CV)
		want.Regret = max(want.Regret, m.Regret)
		want.RegretRatio = max(want.RegretRatio, m.RegretRatio)
		want.TopicSkew = max(want.TopicSkew, m.TopicSkew)
	}

	if result.Total != want {
		t.Errorf("Total = %+v, want %+v", result.Total, want)
	}
	if want.Excess == 0 || want.Disturbed == 0 {
		t.Errorf("Excess, Disturbed = %d, %d, want both above 0 for roundrobin", want.Excess, want.Disturbed)
	}
}

func TestDisturbedCountsOwnersWhoseAssignmentChanged(t *testing.T) {
	scenario := &simulation.Scenario{
		Group: groupOf(3, 6),
		Events: []simulation.Event{
			simulation.Join{Count: 1},
			simulation.Leave{Members: []string{"member-4"}},
			simulation.Grow{Topics: map[string]int32{"t": 7}},
		},
	}
	own := bench.Of("own", "a workload of one's own", scenario)

	result, err := bench.Run(t.Context(), own, 1, "sticky", sticky.Assignor{}, bench.Options{})
	if err != nil {
		t.Fatalf("Run = %v, want no error", err)
	}

	// In each event, one of the first three members loses or gains a partition.
	var got []int
	for _, step := range result.Steps {
		got = append(got, step.Disturbed)
	}
	if want := []int{0, 1, 1, 1}; !slices.Equal(got, want) {
		t.Errorf("Disturbed by step = %v, want %v", got, want)
	}
}

func TestCostIsZeroUnlessTimeIsSet(t *testing.T) {
	result := run(t, "herd", sticky.Assignor{}, bench.Options{})

	if result.Total.Cost != (bench.Cost{}) {
		t.Errorf("Cost = %+v, want zero", result.Total.Cost)
	}
}

func TestTotalCostSumsTheStepsWithARebalance(t *testing.T) {
	result := run(t, "herd", strategy.Cooperative(sticky.Assignor{}), bench.Options{Time: true})

	var sum bench.Cost
	for _, step := range result.Steps {
		if (step.Rounds > 0) != (step.Allocs > 0) {
			t.Errorf("%s: Rounds, Allocs = %d, %d, want both or neither above 0", step.Event, step.Rounds, step.Allocs)
		}
		sum.Nanoseconds += step.Nanoseconds
		sum.Allocs += step.Allocs
		sum.Bytes += step.Bytes
	}

	if result.Total.Cost != sum {
		t.Errorf("Total.Cost = %+v, want %+v", result.Total.Cost, sum)
	}
	if sum.Allocs == 0 || sum.Bytes == 0 {
		t.Errorf("Allocs, Bytes = %d, %d, want both above 0", sum.Allocs, sum.Bytes)
	}
}

// growing is an assignor that allocates one more megabyte in each call, and
// detects concurrent calls.
type growing struct {
	strategy.Assignor
	calls, running atomic.Int32
	overlapped     atomic.Bool
	kept           atomic.Pointer[[]byte]
}

func (g *growing) Assign(ctx context.Context, group *strategy.Group) (strategy.Assignment, error) {
	if g.running.Add(1) > 1 {
		g.overlapped.Store(true)
	}
	defer g.running.Add(-1)

	memory := make([]byte, int(g.calls.Add(1))<<20)
	g.kept.Store(&memory)
	return g.Assignor.Assign(ctx, group)
}

// Allocations are counted for the whole process, so a timed suite ignores
// Parallel.
func TestAllocationsCountTowardTheirOwnStep(t *testing.T) {
	assignor := &growing{Assignor: sticky.Assignor{}}
	suite := bench.Suite{
		Workloads:  []bench.Workload{workload(t, "herd")},
		Strategies: []bench.Strategy{{Spec: "growing", Assignor: assignor}},
		Seeds:      3,
		Parallel:   4,
		Options:    bench.Options{Time: true},
	}

	var rebalances uint64
	for _, result := range resultsOf(t, &suite) {
		for _, step := range result.Steps {
			if step.Rounds == 0 {
				continue
			}
			rebalances++
			if got := step.Bytes >> 20; got != rebalances {
				t.Errorf("seed %d, %s: whole megabytes = %d, want %d", result.Seed, step.Event, got, rebalances)
			}
		}
	}

	if assignor.overlapped.Load() {
		t.Error("calls of Assign overlapped, want one at a time")
	}
	if calls := uint64(assignor.calls.Load()); calls != rebalances {
		t.Errorf("calls of Assign = %d, want %d: one for each rebalance", calls, rebalances)
	}
}

// BenchmarkRun times two whole workloads: the first has many steps, and the
// second has many partitions.
func BenchmarkRun(b *testing.B) {
	for _, w := range []bench.Workload{
		bench.Profiles()[0],
		bench.Shape{Topics: 100, Partitions: 100, Members: 200, Subscriptions: bench.Nested, Skewed: true}.Workload(),
	} {
		b.Run(w.Name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := bench.Run(b.Context(), w, 1, "sticky", sticky.Assignor{}, bench.Options{}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkSuite runs all of [bench.Profiles] with three strategies and five
// seeds.
func BenchmarkSuite(b *testing.B) {
	s := bench.Suite{Workloads: bench.Profiles(), Strategies: strategies(), First: 1, Seeds: 5}
	for b.Loop() {
		if err := s.Run(b.Context(), func(*bench.Result) error { return nil }); err != nil {
			b.Fatal(err)
		}
	}
}
