package bench

import (
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// movingLeaders returns a workload that shows whether rack locality lasts. It
// has 12 members and 360 partitions, spread evenly over three racks. Before
// each of 25 rebalances, a tenth of the partitions get a leader in a random
// rack, which may be the previous leader's rack.
//
// Each partition has one replica, so [Total.RackMisses] counts the partitions
// whose leader is outside their owner's rack.
func movingLeaders() Workload {
	return Workload{
		Name: "leaders",
		Summary: "12 members, 12 topics of 30 partitions, 3 racks: a tenth of the leaders move " +
			"before each of 25 rebalances",
		Source: "twmb/franz-go, TestRackLocalityDecay",
		New:    func(seed uint64) (*Sequence, error) { return leaders(seed), nil },
	}
}

func leaders(seed uint64) *Sequence {
	const (
		members    = 12
		topicCount = 12
		partitions = 30
		racks      = 3
		rounds     = 25
	)

	deployment := newPods(seed, 11, members)
	for i := range members {
		deployment.member(i).Rack = rack(i % racks)
	}

	list := topics(topicCount, partitions)
	for i := range list {
		for n := range partitions {
			list[i].Racks = append(list[i].Racks, []string{rack(n % racks)})
			list[i].LeaderRacks = append(list[i].LeaderRacks, rack(n%racks))
		}
	}

	scenario := &simulation.Scenario{Group: strategy.Group{Name: "bench", Topics: list, Members: deployment.members()}}
	for range rounds {
		// Partitions are numbered across all topics, to draw a tenth without
		// repeats.
		moved := map[string]map[int32][]string{}
		shuffled := deployment.random.Perm(topicCount * partitions)
		for _, i := range shuffled[:len(shuffled)/10] {
			topic := list[i/partitions].Name
			if moved[topic] == nil {
				moved[topic] = map[int32][]string{}
			}
			target := rack(deployment.random.IntN(racks))
			moved[topic][int32(i%partitions)] = []string{target}
		}
		scenario.Events = append(scenario.Events, simulation.Relocate{Topics: moved})
	}
	return &Sequence{Scenario: scenario}
}
