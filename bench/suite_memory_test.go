package bench_test

import (
	"context"
	"reflect"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"
	"weak"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

var deployAll = simulation.Deploy{Members: []string{"*"}}

func groupOf(members int, partitions int32) strategy.Group {
	return strategy.Group{
		Topics: []strategy.Topic{{Name: "t", Partitions: partitions}}, Members: simulation.NewMembers(nil, members),
	}
}

// retention is an assignor that counts, in one of its calls, how many of its
// earlier assignments are still reachable.
type retention struct {
	strategy.Assignor
	countAt   int
	made      []weak.Pointer[strategy.TopicPartitions]
	reachable int
}

func (r *retention) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if len(r.made) == r.countAt {
		runtime.GC()
		for _, pointer := range r.made {
			if pointer.Value() != nil {
				r.reachable++
			}
		}
	}

	assignment, err := r.Assignor.Assign(ctx, g)
	if err != nil {
		return assignment, err
	}
	r.made = append(r.made, weak.Make(&assignment.Members[g.Members[0].ID][0]))
	return assignment, nil
}

func TestRunRetainsOnlyTheStepsThatItNeeds(t *testing.T) {
	const calls = 40
	plain := groupOf(calls/2, 400)
	withLag := groupOf(calls/2, 40_000)
	withLag.Topics[0].Signals = map[string][]float64{strategy.SignalLag: make([]float64, 40_000)}

	tests := map[string]struct {
		group       strategy.Group
		options     bench.Options
		least, most int // reachable assignments
	}{
		"default":           {group: plain, least: 1, most: 4},
		"deploys":           {group: plain, options: bench.Options{Deploys: true}, least: 1, most: 4},
		"undeclared signal": {group: withLag, least: 1, most: 8},
		"keep":              {group: plain, options: bench.Options{Keep: true}, least: calls, most: calls},
	}
	for name, test := range tests {
		scenario := &simulation.Scenario{Group: test.group, Events: []simulation.Event{deployAll}}
		assignor := &retention{Assignor: roundrobin.Assignor{}, countAt: calls}

		_, err := bench.Run(t.Context(), bench.Of("deploy", "", scenario), 1, "roundrobin", assignor, test.options)
		if err != nil {
			t.Fatal(err)
		}

		if assignor.reachable < test.least || assignor.reachable > test.most {
			t.Errorf("%s: reachable assignments = %d of %d, want %d to %d",
				name, assignor.reachable, calls, test.least, test.most)
		}
	}
}

func TestDeploysNeedNoKeptSteps(t *testing.T) {
	scenario := &simulation.Scenario{
		Group:  groupOf(4, 30),
		Events: []simulation.Event{simulation.Join{Count: 1}, deployAll, &deployAll},
	}
	assignor := roundrobin.Assignor{}

	played, err := simulation.Run(t.Context(), scenario, "roundrobin", assignor)
	if err != nil {
		t.Fatal(err)
	}
	options := simulation.DeployOptions{CloseTimeout: bench.CloseTimeout}
	want, err := simulation.Deploys(t.Context(), scenario, played, assignor, options)
	if err != nil || len(want) != 2 {
		t.Fatalf("Deploys = %+v, %v, want two", want, err)
	}

	got, err := bench.Run(t.Context(), bench.Of("own", "", scenario), 1, "", assignor, bench.Options{Deploys: true})
	if err != nil {
		t.Fatal(err)
	}

	if !reflect.DeepEqual(got.Deploys, want) {
		t.Errorf("Deploys = %+v, want %+v", got.Deploys, want)
	}
}

// overlap is an assignor that counts the most calls in progress at once.
type overlap struct {
	strategy.Assignor
	mu            sync.Mutex
	current, most int
}

func (o *overlap) add(n int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.current += n
	o.most = max(o.most, o.current)
}

func (o *overlap) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	o.add(1)
	defer o.add(-1)

	// Virtual time passes only once every run that can start has done so.
	time.Sleep(time.Second)
	return o.Assignor.Assign(ctx, g)
}

func TestLargeRunsTakeFewerWorkers(t *testing.T) {
	const processors = 16
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(processors))

	deploy := []simulation.Event{deployAll}
	tests := map[string]struct {
		group       strategy.Group
		events      []simulation.Event
		assertions  []*simulation.Assertion
		parallel    int
		least, most int // runs at once
	}{
		"small":          {group: groupOf(10, 20), least: processors, most: processors},
		"large":          {group: groupOf(1000, 2000), least: 2, most: 8},
		"large, as told": {group: groupOf(1000, 2000), parallel: processors, least: processors, most: processors},
		"many steps":     {group: groupOf(30, 5700), events: deploy, least: processors, most: processors},
		"many steps, which assertions keep": {
			group: groupOf(30, 5700), events: deploy, assertions: assertions(t, "true"), least: 2, most: processors - 1,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				assignor := &overlap{Assignor: roundrobin.Assignor{}}
				scenario := &simulation.Scenario{Group: test.group, Events: test.events, Assertions: test.assertions}
				suite := bench.Suite{
					Workloads:  []bench.Workload{bench.Of("own", "", scenario)},
					Strategies: []bench.Strategy{{Spec: "overlap", Assignor: assignor}},
					Seeds:      2 * processors, Parallel: test.parallel,
				}

				err := suite.Run(t.Context(), func(*bench.Result) error { return nil })
				if err != nil {
					t.Fatalf("Run = %v, want no error", err)
				}

				if assignor.most < test.least || assignor.most > test.most {
					t.Errorf("runs at once = %d, want %d to %d", assignor.most, test.least, test.most)
				}
			})
		})
	}
}

func TestSuiteKeepsOnlyFirstSeedOnRequest(t *testing.T) {
	suite := bench.Suite{
		Workloads:  []bench.Workload{workload(t, "herd")},
		Strategies: strategies()[:1],
		First:      3, Seeds: 2, Options: bench.Options{Keep: true},
	}

	for first, want := range map[bool][]uint64{false: {3, 4}, true: {3}} {
		suite.KeepFirst = first
		var got []uint64
		err := suite.Run(t.Context(), func(r *bench.Result) error {
			if r.Simulation != nil {
				got = append(got, r.Seed)
			}
			return nil
		})

		if err != nil || !slices.Equal(got, want) {
			t.Errorf("kept seeds = %v, %v, want %v", got, err, want)
		}
	}
}
