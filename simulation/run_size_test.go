package simulation

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	_ "github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// large returns a scenario with 1,000 members and 1,000 partitions per topic.
// Its events alternate between joins and leaves.
func large(topics, events int) *Scenario {
	s := &Scenario{Group: strategy.Group{Members: NewMembers(nil, 1000)}}
	for i := range topics {
		s.Group.Topics = append(s.Group.Topics, strategy.Topic{Name: fmt.Sprintf("topic-%d", i), Partitions: 1000})
	}
	for i := range events {
		if i%2 == 0 {
			s.Events = append(s.Events, Join{Count: 1})
		} else {
			s.Events = append(s.Events, Leave{Members: []string{fmt.Sprintf("member-%d", i)}})
		}
	}
	return s
}

// The test logs the simulation's run time but does not check it; see
// BenchmarkRun.
func TestResultOfALargeScenarioStaysSmall(t *testing.T) {
	tune.Slow(t)
	tune.NoRace(t, "it computes much, on one goroutine")

	assignor := &timed{Assignor: newSticky(t)}
	scenario := large(100, 20)
	before := liveMegabytes()

	start := time.Now()
	result := mustRun(t, scenario, assignor)
	total := time.Since(start)

	kept := liveMegabytes() - before
	if kept > 60 {
		t.Errorf("%d steps keep %.1f MB, want at most 60", len(result.Steps), kept)
	}

	// Run validates and measures each step. Doing so again shows the cost.
	start = time.Now()
	for i := range result.Steps {
		step := &result.Steps[i]
		if err := strategy.Validate(step.Group, &step.Assignment, strategy.ProtocolEager); err != nil {
			t.Fatalf("step %d: Validate = %v, want no error", i, err)
		}
		if _, err := strategy.Measure(step.Group, &step.Assignment); err != nil {
			t.Fatalf("step %d: Measure = %v, want no error", i, err)
		}
	}
	checking := time.Since(start)

	steps := time.Duration(len(result.Steps))
	t.Logf("%d steps: %v a step, of which the assignor %v, checking and measuring %v, the rest %v; %.1f MB kept",
		steps, total/steps, assignor.spent/steps, checking/steps, (total-assignor.spent-checking)/steps, kept)
}

// liveMegabytes collects garbage, and returns the size of the heap.
func liveMegabytes() float64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc) / (1 << 20)
}

func TestStepsShareUnchangedPartitionLists(t *testing.T) {
	// The assignor returns copies, so any sharing is the work of Run.
	result := mustRun(t, small(), unsharing{})

	unchanged := 0
	for i, step := range result.Steps {
		for _, member := range step.Group.Members {
			assigned := step.Assignment.Members[member.ID]
			if len(assigned) == 0 || len(member.Owned) == 0 || !partitionlist.Equal(assigned, member.Owned) {
				continue
			}

			unchanged++
			if &assigned[0] != &member.Owned[0] {
				t.Errorf("step %d: the assignment of %s is a copy of Owned, want the same slice", i, member.ID)
			}
		}
	}
	if unchanged == 0 {
		t.Error("every assignment changed, want a member that keeps its partitions")
	}
}

// timed measures how long an assignor takes.
type timed struct {
	strategy.Assignor
	spent time.Duration
}

func (a *timed) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	start := time.Now()
	defer func() { a.spent += time.Since(start) }()
	return a.Assignor.Assign(ctx, g)
}

func newSticky(t testing.TB) strategy.Assignor {
	a, err := strategy.Parse("sticky")
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func BenchmarkRun(b *testing.B) {
	s := large(100, 10)
	a := newSticky(b)
	for b.Loop() {
		if _, err := Run(context.Background(), s, "sticky", a); err != nil {
			b.Fatal(err)
		}
	}
}

// Nearly every partition is withheld and announced in each step.
func BenchmarkRunCooperative(b *testing.B) {
	s := large(100, 10)
	a := strategy.Cooperative(roundrobin.Assignor{})
	for b.Loop() {
		_, err := Run(b.Context(), s, a.Name(), a)
		if err != nil {
			b.Fatal(err)
		}
	}
}
