package bench_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// workload returns a built-in workload.
func workload(t *testing.T, name string) bench.Workload {
	t.Helper()
	all := bench.All()
	i := slices.IndexFunc(all, func(w bench.Workload) bool { return w.Name == name })
	if i < 0 {
		t.Fatalf("All has no workload %s, want one", name)
	}
	return all[i]
}

// run runs a built-in workload with seed 1.
func run(t *testing.T, name string, assignor strategy.Assignor, options bench.Options) *bench.Result {
	t.Helper()
	result, err := bench.Run(t.Context(), workload(t, name), 1, assignor.Name(), assignor, options)
	if err != nil {
		t.Fatalf("Run = %v, want no error", err)
	}
	return result
}

// groupSizes returns the number of members after each step.
func groupSizes(result *bench.Result) (sizes []int) {
	for _, step := range result.Steps {
		sizes = append(sizes, step.Metrics.Members)
	}
	return sizes
}

func assertions(t *testing.T, sources ...string) (list []*simulation.Assertion) {
	t.Helper()
	for _, source := range sources {
		assertion, err := simulation.ParseAssertion(source)
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, assertion)
	}
	return list
}

// In every workload, eager and cooperative sticky reach the best balance with
// the fewest moves.
func TestStickyIsExact(t *testing.T) {
	tune.Slow(t)
	strategies := []bench.Strategy{
		{Spec: "sticky", Assignor: sticky.Assignor{}},
		{Spec: "cooperative", Assignor: strategy.Cooperative(sticky.Assignor{})},
	}
	mostRounds := map[string]int{"sticky": 1, "cooperative": 2}

	check := func(r *bench.Result) error {
		name := fmt.Sprintf("%s, %s, seed %d", r.Workload, r.Strategy, r.Seed)
		for i, step := range r.Steps {
			m := step.Metrics
			if step.By == "" && (m.Excess > 0 || m.Regret > 0 || m.Bound || m.Unassigned > 0 || step.Stopped != "") {
				t.Errorf("%s: step %d = %+v, want no Excess, Regret, Bound, Unassigned or Stopped", name, i, step)
			}
		}

		if want := mostRounds[r.Strategy]; r.Total.Most > want {
			t.Errorf("%s: most rounds in a step = %d, want at most %d", name, r.Total.Most, want)
		}
		if r.Total.Steps < 2 {
			t.Errorf("%s: Steps = %d, want at least 2", name, r.Total.Steps)
		}
		return nil
	}

	profiles := bench.Profiles()
	for _, suite := range []bench.Suite{
		{Workloads: profiles, Seeds: 4, Strategies: strategies},
		{Workloads: bench.All()[len(profiles):], First: 7, Strategies: strategies},
	} {
		if err := suite.Run(t.Context(), check); err != nil {
			t.Fatalf("Run = %v, want no error", err)
		}
	}
}

func TestEachSeedGivesItsOwnValidSequence(t *testing.T) {
	for _, workload := range bench.All() {
		distinct := map[string]bool{}
		for _, seed := range []uint64{1, 2, 1} {
			sequence, err := workload.New(seed)
			if err != nil {
				t.Fatal(err)
			}
			times, events := sequence.At, sequence.Scenario.Events

			if err := sequence.Scenario.Check(); err != nil {
				t.Errorf("%s, seed %d: Check = %v, want no error", workload.Name, seed, err)
			}
			if times != nil && (len(times) != len(events) || !slices.IsSorted(times)) {
				t.Errorf("%s, seed %d: At = %v, want %d sorted times", workload.Name, seed, times, len(events))
			}

			text, err := json.Marshal([]any{times, sequence.Scenario.Group, events})
			if err != nil {
				t.Fatal(err)
			}
			distinct[string(text)] = true
		}

		if len(distinct) != 2 {
			t.Errorf("%s: the seeds 1, 2 and 1 give %d distinct sequences, want 2", workload.Name, len(distinct))
		}
	}
}

func TestWorkloadsHaveUniqueNamesAndASummary(t *testing.T) {
	seen := map[string]bool{}
	for _, workload := range bench.All() {
		if seen[workload.Name] {
			t.Errorf("two workloads have the name %q, want one", workload.Name)
		}
		seen[workload.Name] = true

		// Users select workloads with lists of glob patterns.
		if strings.ContainsAny(workload.Name, " ,*?[") {
			t.Errorf("Name = %q, want no space, comma or wildcard", workload.Name)
		}
		if workload.Summary == "" || strings.HasSuffix(workload.Summary, ".") {
			t.Errorf("%s: Summary = %q, want a line without a full stop", workload.Name, workload.Summary)
		}
	}
}
