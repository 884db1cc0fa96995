package chance

import (
	"cmp"
	"slices"

	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A renaming maps member IDs to others. Its methods return copies, because
// results share memory with their scenarios.
type renaming map[string]newID

type newID struct {
	text string
	rank int // its place among the new IDs, from 1
}

// newRenaming maps each of the IDs in from to the one at the same index of to.
func newRenaming(from, to []string) renaming {
	sorted := slices.Sorted(slices.Values(to))
	r := make(renaming, len(from))
	for i, id := range from {
		before, _ := slices.BinarySearch(sorted, to[i])
		r[id] = newID{text: to[i], rank: before + 1}
	}
	return r
}

func (r renaming) id(id string) string { return cmp.Or(r[id].text, id) }

// members renames members, and returns them in canonical order.
func (r renaming) members(members []strategy.Member) []strategy.Member {
	// This runs for each step, and integers sort much faster than members. Each
	// key has the rank above the index.
	ids := make([]string, len(members))
	keys := make([]int64, len(members))
	for i := range members {
		id := r[members[i].ID]
		ids[i] = cmp.Or(id.text, members[i].ID)
		keys[i] = int64(id.rank)<<32 | int64(i)
	}
	slices.Sort(keys)

	sorted := true
	renamed := make([]strategy.Member, len(members))
	for i, key := range keys {
		renamed[i] = members[int32(key)]
		renamed[i].ID = ids[int32(key)]
		sorted = sorted && (i == 0 || renamed[i-1].Compare(&renamed[i]) < 0)
	}

	// Ranks suffice if only the static members keep their IDs.
	if !sorted {
		slices.SortFunc(renamed, func(a, b strategy.Member) int { return a.Compare(&b) })
	}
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
	for _, id := range c.Stop {
		renamed.Stop = append(renamed.Stop, r.id(id))
	}
	return renamed
}

// step renames the members in all that figures and assertions read of a step.
func (r renaming) step(s *simulation.Step) {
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
}
