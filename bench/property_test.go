package bench

import (
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func drawShape(t *rapid.T) Shape {
	return Shape{
		Topics:        rapid.IntRange(1, 8).Draw(t, "topics"),
		Partitions:    rapid.IntRange(1, 6).Draw(t, "partitions"),
		Members:       rapid.IntRange(1, 9).Draw(t, "members"),
		Subscriptions: rapid.SampledFrom([]Subscriptions{Equal, Half, Disjoint, Nested}).Draw(t, "subscriptions"),
		Skewed:        rapid.Bool().Draw(t, "skewed"),
		Racks:         rapid.IntRange(0, 3).Draw(t, "racks"),
		Capacities:    rapid.Int32Range(0, 3).Draw(t, "capacities"),
		Seed:          rapid.Uint64Max(1000).Draw(t, "seed"),
	}
}

// runShape runs a shape's workload with the sticky assignor, and keeps the
// steps.
func runShape(t *rapid.T, shape Shape) *Result {
	t.Helper()
	result, err := Run(t.Context(), shape.Workload(), shape.Seed, "sticky", sticky.Assignor{}, Options{Keep: true})
	if err != nil {
		t.Fatalf("Run = %v, want no error", err)
	}
	return result
}

// For any generated group and change, the sticky assignor reaches the best
// balance with the fewest moves. The reported move counts are consistent.
func TestStickyIsExactForEveryShape(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		shape := drawShape(t)

		result := runShape(t, shape)

		if got, want := len(result.Steps), len(phases)-1; got != want {
			t.Fatalf(`steps = %d, want %d: one for each phase but "arbitrary"`, got, want)
		}
		partitions := 0
		for _, topic := range result.Simulation.Steps[0].Group.Topics {
			partitions += int(topic.Partitions)
		}
		if want := shape.Topics * shape.Partitions; partitions != want {
			t.Errorf("partitions = %d, want %d", partitions, want)
		}

		for _, step := range result.Steps {
			metrics := step.Metrics
			if metrics.Excess > 0 || metrics.Regret > 0 || metrics.Bound || step.Stopped != "" {
				t.Errorf("step = %+v, want no Excess, Regret, Bound or Stopped", step)
			}
			if want := metrics.Voluntary + metrics.Forced; step.Moved != want {
				t.Errorf("%s: Moved = %d, want %d", step.Event, step.Moved, want)
			}
			if step.Disturbed > metrics.Members {
				t.Errorf("%s: Disturbed = %d, want at most %d", step.Event, step.Disturbed, metrics.Members)
			}
			if step.Moved == 0 && metrics.Placed == 0 && step.Disturbed > 0 {
				t.Errorf("%s: Disturbed = %d, want 0, as no owner changed", step.Event, step.Disturbed)
			}
		}
	})
}

func TestShapeGroupAndWorkloadAgreeOnTheFirstPhases(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		shape := drawShape(t)

		result := runShape(t, shape)

		for i, phase := range []string{"fresh", "stable", "join"} {
			want, err := shape.Group(t.Context(), phase, sticky.Assignor{})
			if err != nil {
				t.Fatal(err)
			}

			got := result.Simulation.Steps[i].Group
			if !reflect.DeepEqual(normalised(got.Members), normalised(want.Members)) {
				t.Errorf("%s: members in the workload = %+v, want %+v", phase, got.Members, want.Members)
			}
			if !reflect.DeepEqual(got.Topics, want.Topics) {
				t.Errorf("%s: topics in the workload = %+v, want %+v", phase, got.Topics, want.Topics)
			}
		}
	})
}

// normalised returns members without generations, and with nil for empty lists
// of partitions.
func normalised(members []strategy.Member) []strategy.Member {
	list := make([]strategy.Member, len(members))
	for i, m := range members {
		m.Generation = 0
		if len(m.Owned) == 0 {
			m.Owned = nil
		}
		list[i] = m
	}
	return list
}

// Any sequence of joins and leaves gives valid events that end with the right
// members. The events are more than one rebalance window apart.
func TestClockTurnsAnyJoinsAndLeavesIntoValidEvents(t *testing.T) {
	const members = 4

	// A toggle stops a pod that is running, or starts one that is not.
	type toggle struct {
		at  time.Duration
		pod int
	}
	anyToggle := rapid.Custom(func(t *rapid.T) toggle {
		return toggle{
			at:  time.Duration(rapid.IntRange(0, 200).Draw(t, "at")) * 100 * time.Millisecond,
			pod: rapid.IntRange(0, members-1).Draw(t, "pod"),
		}
	})

	rapid.Check(t, func(t *rapid.T) {
		deployment := newPods(1, 1, members)
		var stopped [members]bool
		var last time.Duration
		for _, next := range rapid.SliceOfN(anyToggle, 0, 30).Draw(t, "toggles") {
			deployment.after(next.at, func() {
				if deployment.now < last {
					t.Errorf("now = %v, want at least %v", deployment.now, last)
				}
				last = deployment.now

				if stopped[next.pod] {
					deployment.start(next.pod, true)
				} else {
					deployment.leave(deployment.list[next.pod])
				}
				stopped[next.pod] = !stopped[next.pod]
			})
		}

		sequence := deployment.sequence(deployedTopics())
		result, err := simulation.Run(t.Context(), sequence.Scenario, "sticky", sticky.Assignor{})
		if err != nil {
			t.Fatalf("simulation.Run = %v, want no error", err)
		}

		for i := 1; i < len(sequence.At); i++ {
			if sequence.At[i]-sequence.At[i-1] <= window {
				t.Errorf("At = %v, want times more than %v apart", sequence.At, window)
			}
		}

		got, want := map[string]bool{}, map[string]bool{}
		for _, member := range result.Steps[len(result.Steps)-1].Group.Members {
			got[member.ID] = true
		}
		for i, member := range deployment.members() {
			if !stopped[i] {
				want[member.ID] = true
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("members at the end = %v, want %v", got, want)
		}
	})
}
