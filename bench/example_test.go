package bench_test

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// In this custom workload, a random half of the members leave on Friday.
func ExampleSuite() {
	weekend := bench.Workload{
		Name: "weekend", Summary: "half of the members leave, one by one",
		New: func(seed uint64) (*bench.Sequence, error) {
			scenario := &simulation.Scenario{Group: strategy.Group{
				Topics: []strategy.Topic{{Name: "orders", Partitions: 60}}, Members: simulation.NewMembers(nil, 12),
			}}
			for _, i := range rand.New(rand.NewPCG(seed, 0)).Perm(12)[:6] {
				id := scenario.Group.Members[i].ID
				scenario.Events = append(scenario.Events, simulation.Leave{Members: []string{id}})
			}
			return &bench.Sequence{Scenario: scenario}, nil
		},
	}

	suite := bench.Suite{
		Workloads: []bench.Workload{weekend},
		Strategies: []bench.Strategy{
			{Spec: "sticky", Assignor: sticky.Assignor{}},
			{Spec: "roundrobin", Assignor: roundrobin.Assignor{}},
		},
		First: 1, Seeds: 2,
	}
	err := suite.Run(context.Background(), func(r *bench.Result) error {
		fmt.Printf("%s, seed %d: %d moves were forced, %d were not, %d of these needless\n",
			r.Strategy, r.Seed, r.Total.Forced, r.Total.Voluntary, r.Total.Excess)
		return nil
	})
	if err != nil {
		fmt.Println(err)
	}
	// Output:
	// sticky, seed 1: 39 moves were forced, 0 were not, 0 of these needless
	// sticky, seed 2: 39 moves were forced, 0 were not, 0 of these needless
	// roundrobin, seed 1: 39 moves were forced, 274 were not, 274 of these needless
	// roundrobin, seed 2: 39 moves were forced, 277 were not, 277 of these needless
}

// Which strategy moves fewer partitions in a group of six pods?
func ExampleProfilesFor() {
	workloads, err := bench.ProfilesFor(&simulation.Scenario{Group: strategy.Group{
		Topics:  []strategy.Topic{{Name: "orders", Partitions: 24}},
		Members: simulation.NewMembers(nil, 6),
	}})
	if err != nil {
		fmt.Println(err)
		return
	}

	suite := bench.Suite{
		Workloads: workloads,
		Strategies: []bench.Strategy{
			{Spec: "sticky", Assignor: sticky.Assignor{}},
			{Spec: "roundrobin", Assignor: roundrobin.Assignor{}},
		},
	}
	moves := map[string]int{}
	err = suite.Run(context.Background(), func(r *bench.Result) error {
		moves[r.Strategy] += r.Total.Voluntary
		return nil
	})
	if err != nil {
		fmt.Println(err)
		return
	}

	fmt.Println(workloads[0].Summary)
	fmt.Println("voluntary moves in all workloads:", moves)
	// Output:
	// 6 dynamic members, 24 partitions of 1 topic: a deploy replaces one pod at a time
	// voluntary moves in all workloads: map[roundrobin:3255 sticky:316]
}
