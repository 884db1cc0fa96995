package chance

import (
	"cmp"
	"slices"

	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A renaming maps member IDs to others. Its methods return copies, because
// results share memory with their scenarios.
type renaming map[string]string

func (r renaming) id(id string) string { return cmp.Or(r[id], id) }

// members renames members, and returns them in canonical order.
func (r renaming) members(members []strategy.Member) []strategy.Member {
	renamed := slices.Clone(members)
	for i := range renamed {
		renamed[i].ID = r.id(renamed[i].ID)
	}

	slices.SortFunc(renamed, func(a, b strategy.Member) int { return a.Compare(&b) })
	return renamed
}

func (r renaming) group(g *strategy.Group) *strategy.Group {
	renamed := *g
	renamed.Leader = r.id(g.Leader)
	renamed.Members = r.members(g.Members)
	return &renamed
}

func (r renaming) hosts(hosts map[string]string) map[string]string {
	renamed := make(map[string]string, len(hosts))
	for id, host := range hosts {
		renamed[r.id(id)] = host
	}
	return renamed
}

// event renames the members of a change. nil becomes a step without a rebalance.
func (r renaming) event(c *simulation.Change) simulation.Event {
	if c == nil {
		return simulation.Join{}
	}

	renamed := simulation.Change{Topics: c.Topics, Set: r.members(c.Set), Join: r.members(c.Join)}
	for _, id := range c.Leave {
		renamed.Leave = append(renamed.Leave, r.id(id))
	}
	return renamed
}

// step renames the members in all that figures and assertions read of a step.
func (r renaming) step(s simulation.Step) simulation.Step {
	s.Group = r.group(s.Group)

	owned := make(map[string][]strategy.TopicPartitions, len(s.Assignment.Members))
	for id, partitions := range s.Assignment.Members {
		owned[r.id(id)] = partitions
	}
	s.Assignment.Members = owned

	s.Moved = slices.Clone(s.Moved)
	for i := range s.Moved {
		move := &s.Moved[i]
		move.From = r.id(move.From)
		move.To = r.id(move.To)
	}
	return s
}
