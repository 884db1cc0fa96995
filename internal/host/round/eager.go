package round

import (
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

type partitionSet = map[strategy.TopicPartition]bool

// withEager lets a cooperative assignor serve eager members too. A member is
// eager if any of its assignors is eager. Such a member owns nothing when it
// joins, so withEager presents its last assignment, from join.Released, as
// owned. The assignor may hold some of those partitions back for a second
// rebalance, which an eager member would never start. withEager therefore marks
// them as unowned and reruns the assignor, until no such partition is held
// back.
func withEager(
	p strategy.Protocol, join *protocol.Join, g *strategy.Group,
	assign func(*strategy.Group) (*strategy.Assignment, error),
) error {
	if p != strategy.ProtocolCooperative || len(join.Released) == 0 {
		_, err := assign(g)
		return err
	}

	g = restoreClaims(join, g)
	for {
		a, err := assign(g)
		if err != nil {
			return err
		}

		withheld := partitionSet{}
		for _, u := range a.Unassigned {
			p := strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}
			withheld[p] = u.Reason == strategy.ReasonWithheld
		}
		g = g.Clone()
		if !dropClaims(join, g, withheld) {
			return nil
		}
	}
}

// restoreClaims returns a copy of g in which each eager member owns its last
// assignment. It leaves out partitions that cooperative members own, as those
// are really reading them.
func restoreClaims(join *protocol.Join, g *strategy.Group) *strategy.Group {
	g, held := g.Clone(), partitionSet{}
	for i := range g.Members {
		m := &g.Members[i]
		if last := join.Released[m.ID]; last != nil {
			m.Owned = last.Partitions
			m.Generation = last.Generation
			m.Expecting = nil
			continue
		}
		for _, tp := range m.Owned {
			for _, p := range tp.Partitions {
				held[strategy.TopicPartition{Topic: tp.Topic, Partition: p}] = true
			}
		}
	}

	dropClaims(join, g, held)
	return g
}

// dropClaims removes the given partitions from those that g's eager members
// own, and reports whether there were any. Cooperative members keep theirs.
func dropClaims(join *protocol.Join, g *strategy.Group, drop partitionSet) (dropped bool) {
	for i := range g.Members {
		m := &g.Members[i]
		if join.Released[m.ID] == nil {
			continue
		}

		var owned []strategy.TopicPartitions
		for _, tp := range m.Owned {
			kept := slices.DeleteFunc(slices.Clone(tp.Partitions), func(p int32) bool {
				return drop[strategy.TopicPartition{Topic: tp.Topic, Partition: p}]
			})
			dropped = dropped || len(kept) < len(tp.Partitions)
			if len(kept) > 0 {
				owned = append(owned, strategy.TopicPartitions{Topic: tp.Topic, Partitions: kept})
			}
		}
		m.Owned = owned
	}
	return dropped
}
