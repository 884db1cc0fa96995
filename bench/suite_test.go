package bench_test

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/simulation"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// strategies returns the strategies that the suite tests compare.
func strategies() []bench.Strategy {
	return []bench.Strategy{
		{Spec: "sticky", Assignor: sticky.Assignor{}},
		{Spec: "range", Assignor: rangeassign.Assignor{}},
		{Spec: "roundrobin", Assignor: roundrobin.Assignor{}},
	}
}

// resultsOf runs a suite, and returns its results in the order of delivery.
func resultsOf(t *testing.T, suite *bench.Suite) (results []*bench.Result) {
	t.Helper()
	err := suite.Run(t.Context(), func(r *bench.Result) error {
		results = append(results, r)
		return nil
	})
	if err != nil {
		t.Fatalf("Suite.Run = %v, want no error", err)
	}
	return results
}

// A suite returns the same results in the same order, whatever its parallelism.
func TestSuiteIsDeterministic(t *testing.T) {
	suite := bench.Suite{Strategies: strategies(), First: 3, Seeds: 2}
	for _, name := range []string{"rolling/all", "autoscale/divisors", "herd", "growth"} {
		suite.Workloads = append(suite.Workloads, workload(t, name))
	}

	distinct := map[string]bool{}
	for i := range 10 {
		suite.Parallel = i % 4

		results := resultsOf(t, &suite)

		if want := 4 * 3 * 2; len(results) != want {
			t.Fatalf("results = %d, want %d", len(results), want)
		}
		var order []string
		for _, result := range results[:3] {
			order = append(order, result.Workload+" "+result.Strategy)
		}
		want := []string{"rolling/all sticky", "rolling/all sticky", "rolling/all range"}
		if !slices.Equal(order, want) {
			t.Errorf("first results = %q, want %q", order, want)
		}

		text, err := json.Marshal(results)
		if err != nil {
			t.Fatal(err)
		}
		distinct[string(text)] = true
	}

	if len(distinct) != 1 {
		t.Errorf("distinct lists of results = %d, want 1", len(distinct))
	}
}

func TestSuiteSumsUpDeploysOnRequestForFiveSeeds(t *testing.T) {
	scenario := &simulation.Scenario{Group: groupOf(2, 4), Events: []simulation.Event{deployAll}}
	for requested, want := range map[bool][]uint64{false: nil, true: {3, 4, 5, 6, 7}} {
		suite := bench.Suite{
			Workloads:  []bench.Workload{bench.Of("deploy", "", scenario)},
			Strategies: strategies()[:1],
			First:      3,
			Seeds:      7,
			Options:    bench.Options{Deploys: requested},
		}

		var got []uint64
		for _, result := range resultsOf(t, &suite) {
			if result.Deploys != nil {
				got = append(got, result.Seed)
			}
		}

		if !slices.Equal(got, want) {
			t.Errorf("Deploys %v: seeds with deploys = %v, want %v", requested, got, want)
		}
	}
}

var errOutOfIdeas = errors.New("out of ideas")

// failsWithThirty is an assignor that fails in groups of 30 members.
type failsWithThirty struct{ strategy.Assignor }

func (f failsWithThirty) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if len(g.Members) == 30 {
		return strategy.Assignment{}, errOutOfIdeas
	}
	return f.Assignor.Assign(ctx, g)
}

// failingSuite returns a suite whose last strategy fails in herd, the second
// workload.
func failingSuite(t *testing.T) *bench.Suite {
	t.Helper()
	failing := bench.Strategy{Spec: "broken", Assignor: failsWithThirty{sticky.Assignor{}}}
	return &bench.Suite{
		Workloads:  []bench.Workload{workload(t, "flapper"), workload(t, "herd"), workload(t, "mixed")},
		Strategies: append(strategies(), failing),
		First:      1,
		Seeds:      2,
	}
}

func TestSuiteStopsAtTheFirstErrorInResultOrder(t *testing.T) {
	results := 0
	err := failingSuite(t).Run(t.Context(), func(*bench.Result) error {
		results++
		return nil
	})

	if !errors.Is(err, errOutOfIdeas) || !strings.HasPrefix(err.Error(), "herd, seed 1: ") {
		t.Errorf("Run = %v, want the assignor's error for herd, seed 1", err)
	}

	// Four strategies finish flapper, and three finish herd, with both seeds.
	if want := (4 + 3) * 2; results != want {
		t.Errorf("results = %d, want %d", results, want)
	}
}

func TestSuiteStopsWhenTheCallbackFails(t *testing.T) {
	enough := errors.New("enough")

	results := 0
	err := failingSuite(t).Run(t.Context(), func(*bench.Result) error {
		results++
		return enough
	})

	if !errors.Is(err, enough) || results != 1 {
		t.Errorf("Run = %v after %d results, want the callback's error after 1", err, results)
	}
}

func TestSuiteStopsWhenCancelled(t *testing.T) {
	suite := failingSuite(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	results := 0
	err := suite.Run(ctx, func(*bench.Result) error {
		results++
		if results == 3 {
			cancel()
		}
		return nil
	})

	if !errors.Is(err, context.Canceled) {
		t.Errorf("Run = %v, want context.Canceled", err)
	}

	// Runs that have already finished may still be delivered.
	if all := len(suite.Workloads) * len(suite.Strategies) * suite.Seeds; results < 3 || results == all {
		t.Errorf("results = %d, want at least 3, but not all %d", results, all)
	}
}

func TestSuiteDeliversNothingIfCancelledBeforehand(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	err := failingSuite(t).Run(ctx, func(r *bench.Result) error {
		t.Errorf("Run delivers a result of %s, want none", r.Workload)
		return nil
	})

	if !errors.Is(err, context.Canceled) {
		t.Errorf("Run = %v, want context.Canceled", err)
	}
}
