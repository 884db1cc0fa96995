package bench

import (
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Leaders returns a workload that shows whether rack locality lasts. It has 12
// members and 360 partitions, spread evenly over three racks. Before each of 25
// rebalances, a tenth of the partitions get a leader in a random rack, which
// may be the previous leader's rack.
//
// Each partition has one replica, so [Total.RackMisses] counts the partitions
// whose leader is outside their owner's rack.
func Leaders() Workload {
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
	p := newPods(seed, 11, members)
	for i := range p.members {
		p.members[i].Rack = rack(i % racks)
	}
	list := topics(topicCount, partitions)
	for i := range list {
		for n := range partitions {
			list[i].Racks = append(list[i].Racks, []string{rack(n % racks)})
			list[i].LeaderRacks = append(list[i].LeaderRacks, rack(n%racks))
		}
	}
	s := &simulation.Scenario{Group: strategy.Group{Name: "bench", Topics: list, Members: p.members}}
	for range rounds {
		moved := map[string]map[int32][]string{}
		all := p.random.Perm(topicCount * partitions)
		for _, i := range all[:len(all)/10] {
			topic := list[i/partitions].Name
			if moved[topic] == nil {
				moved[topic] = map[int32][]string{}
			}
			moved[topic][int32(i%partitions)] = []string{rack(p.random.IntN(racks))}
		}
		s.Events = append(s.Events, simulation.Relocate{Topics: moved})
	}
	return &Sequence{Scenario: s}
}
