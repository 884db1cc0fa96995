package bench_test

import (
	"slices"
	"testing"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestRollingDeployReplacesOneMemberAtATime(t *testing.T) {
	result := run(t, "rolling/one", sticky.Assignor{}, bench.Options{})

	if len(result.Steps) != 81 {
		t.Errorf("steps = %d, want 81: the start, and a leave and a join for each of 40 members", len(result.Steps))
	}
	for i, step := range result.Steps {
		if want := 40 - i%2; step.Metrics.Members != want {
			t.Errorf("%s: Members = %d, want %d", step.Event, step.Metrics.Members, want)
		}
		if step.Metrics.Partitions != 200 {
			t.Errorf("%s: Partitions = %d, want 200", step.Event, step.Metrics.Partitions)
		}
		if step.Rounds != 1 {
			t.Errorf("%s: Rounds = %d, want 1", step.Event, step.Rounds)
		}
	}
}

// With this seed, every member restarts within its session timeout.
func TestStaticDeployCausesNoRebalance(t *testing.T) {
	result := run(t, "rolling/static/one", roundrobin.Assignor{}, bench.Options{})

	if len(result.Steps) != 41 {
		t.Errorf("steps = %d, want 41: the start, and a restart for each of 40 members", len(result.Steps))
	}
	if result.Total.Rounds != 1 {
		t.Errorf("Rounds = %d, want only the 1 at the start", result.Total.Rounds)
	}
	if moves := result.Total.Voluntary + result.Total.Forced; moves > 0 {
		t.Errorf("moves = %d, want 0", moves)
	}
}

func TestAutoscalingByDivisorsStaysWithinItsLimits(t *testing.T) {
	sizes := groupSizes(run(t, "autoscale/divisors", sticky.Assignor{}, bench.Options{}))

	if slices.Min(sizes) < 21 || slices.Max(sizes) != 63 {
		t.Errorf("sizes = %v, want at least 21, and a peak of 63", sizes)
	}
}

func TestCrashedMemberStaysBesideItsSuccessor(t *testing.T) {
	result := run(t, "crash", sticky.Assignor{}, bench.Options{})

	sizes := groupSizes(result)
	if slices.Min(sizes) != 40 || slices.Max(sizes) != 41 {
		t.Errorf("sizes = %v, want 40 and 41", sizes)
	}
	if days := result.Steps[len(result.Steps)-1].At / (24 * 3600); days < 150 {
		t.Errorf("the last event is on day %v, want day 150 or later", days)
	}
}

func TestHerdEmptiesTheGroupAndRefillsIt(t *testing.T) {
	sizes := groupSizes(run(t, "herd", sticky.Assignor{}, bench.Options{}))

	if sizes[1] != 0 || sizes[len(sizes)-1] != 30 {
		t.Errorf("sizes = %v, want 0 after the first event, and 30 at the end", sizes)
	}
}

func TestMixedRestartsSevenMembersAtATime(t *testing.T) {
	sizes := groupSizes(run(t, "mixed", sticky.Assignor{}, bench.Options{}))

	for i, got := range sizes {
		if want := 84 - 7*(i%2); got != want {
			t.Errorf("step %d: Members = %d, want %d", i, got, want)
		}
	}
}

func TestActiveAddsOrRemovesOnePartitionAtATime(t *testing.T) {
	steps := run(t, "active", sticky.Assignor{}, bench.Options{}).Steps

	if len(steps) != 145 {
		t.Errorf("steps = %d, want 145: the start, and one every 10 minutes for a day", len(steps))
	}
	if got := steps[0].Metrics.Partitions; got != 60 {
		t.Errorf("Partitions at the start = %d, want 60", got)
	}
	for i := 1; i < len(steps); i++ {
		if added := steps[i].Metrics.Partitions - steps[i-1].Metrics.Partitions; added != 1 && added != -1 {
			t.Errorf("step %d adds %d partitions, want 1 or -1", i, added)
		}
	}
}

func TestSwitchUsesRangeUntilEveryMemberOffersTheMeasuredAssignor(t *testing.T) {
	// The last member that offers only range leaves in this step.
	const switchStep = 79
	options := bench.Options{Keep: true, Assertions: assertions(t, "excess == 0", "step.number < 80")}

	result := run(t, "switch", roundrobin.Assignor{}, options)

	offersOnlyRange := func(m strategy.Member) bool { return m.Labels["offers"] == "range" }
	byRange := 0
	for i, step := range result.Steps {
		want := ""
		if slices.ContainsFunc(result.Simulation.Steps[i].Group.Members, offersOnlyRange) {
			want = "range"
			byRange++
		}
		if step.By != want {
			t.Errorf("%s: By = %q, want %q", step.Event, step.By, want)
		}
	}
	if byRange != switchStep {
		t.Errorf("steps with a member that offers only range = %d, want %d", byRange, switchStep)
	}

	// Neither the total nor the assertions cover the steps of range.
	if want := len(result.Steps) - switchStep; result.Total.Steps != want {
		t.Errorf("Total.Steps = %d, want %d", result.Total.Steps, want)
	}
	if len(result.Asserted) != 2 {
		t.Errorf("Asserted = %v, want both assertions", result.Asserted)
	}
	for _, failure := range result.Failed {
		if failure.Step < switchStep {
			t.Errorf("%s; want no failure before step %d", &failure, switchStep)
		}
	}
	if want := len(result.Steps) - 80; len(result.Failed) < want {
		t.Errorf("failures = %d, want at least %d: one for each step from 80 on", len(result.Failed), want)
	}
}
