package protosim

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// claims returns the members and the partitions that they claim, in order.
func (g *Group) claims() []strategy.Member {
	var list []strategy.Member
	add := func(m strategy.Member, owned []strategy.TopicPartitions) {
		m.Owned = owned
		list = append(list, m)
	}

	switch s := g.simulator.(type) {
	case *classic:
		for _, p := range s.order {
			add(p.spec, p.machine.Claims())
		}
	case *server:
		for _, c := range s.order {
			add(c.spec, strategy.ByTopic(slices.SortedFunc(maps.Keys(c.owned), strategy.TopicPartition.Compare)))
		}
	case *registry:
		for _, w := range s.order {
			add(w.spec, strategy.ByTopic(slices.SortedFunc(slices.Values(w.nodes), strategy.TopicPartition.Compare)))
		}
	}

	slices.SortFunc(list, func(a, b strategy.Member) int { return a.Compare(&b) })
	return list
}
