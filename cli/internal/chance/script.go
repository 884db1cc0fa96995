package chance

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"

	"github.com/assignkit/assignkit/internal/alias"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A Script holds the steps of a simulation with their members spelt out, so that
// it can give them other IDs. Events leave those to patterns and counts.
type Script struct {
	start   simulation.Scenario  // without events
	changes []*simulation.Change // of the later steps; nil for one without a rebalance
	result  *simulation.Result
}

// NewScript records what happened to the group in a result of the scenario.
func NewScript(scenario *simulation.Scenario, result *simulation.Result) *Script {
	s := &Script{start: *scenario, result: result}
	s.start.Events = nil

	// The members of later steps come with their subscriptions spelt out.
	s.start.Group.Members = slices.Clone(scenario.Group.Members)
	subscribed := byID(result.Steps[0].Group.Members)
	for i := range s.start.Group.Members {
		m := &s.start.Group.Members[i]
		m.Topics = subscribed[m.ID].Topics
	}

	// A trace shows a drain as a step of its own, and all other events drain.
	recorded := map[string]bool{}
	for _, event := range scenario.Events {
		change, _ := event.(simulation.Change)
		for _, id := range change.Leave {
			recorded[id] = true
		}
	}

	var before *strategy.Group
	for i, step := range result.Expand(simulation.Owners) { // a member may join with claims
		if i > 0 {
			s.changes = append(s.changes, changeOf(before, step, recorded))
		}
		before = step.Group
	}
	return s
}

// changeOf returns the change that leads from a group to the next step.
// The members in atOnce leave without draining.
func changeOf(before *strategy.Group, step *simulation.Step, atOnce map[string]bool) *simulation.Change {
	// The broker did not rebalance, so the replay must not either. An empty
	// group also has no rounds, but its last members must still leave.
	if step.Rounds == 0 && len(step.Group.Members) > 0 {
		return nil
	}

	c := &simulation.Change{}
	if !reflect.DeepEqual(before.Topics, step.Group.Topics) {
		c.Topics = append([]strategy.Topic{}, step.Group.Topics...) // nil would mean no change
	}

	gone := byID(before.Members)
	for _, m := range step.Group.Members {
		m.UserData = nil // the assignor's hook supplies it again
		old, stays := gone[m.ID]
		switch {
		case !stays:
			c.Join = append(c.Join, m)
		case !sameMetadata(old, &m):
			c.Set = append(c.Set, m)
		}
		delete(gone, m.ID)
	}

	for _, m := range before.Members {
		if gone[m.ID] == nil {
			continue
		}
		c.Leave = append(c.Leave, m.ID)
		if !atOnce[m.ID] {
			c.Stop = append(c.Stop, m.ID)
		}
	}
	return c
}

func byID(members []strategy.Member) map[string]*strategy.Member {
	index := make(map[string]*strategy.Member, len(members))
	for i := range members {
		index[members[i].ID] = &members[i]
	}
	return index
}

// sameMetadata compares two states of a member, except for what rebalances change.
func sameMetadata(a, b *strategy.Member) bool {
	return a.InstanceID == b.InstanceID && a.Rack == b.Rack && alias.Equal(a.Topics, b.Topics) &&
		a.Capacity == b.Capacity && a.Draining == b.Draining && a.Uptime == b.Uptime &&
		maps.Equal(a.Labels, b.Labels) && maps.Equal(a.Signals, b.Signals)
}

// Run repeats the simulation with IDs that sort in the given order. Members that
// the order lacks keep their IDs. The result has the original IDs and events.
func (s *Script) Run(ctx context.Context, order []string, a strategy.Assignor) (*simulation.Result, error) {
	ranked := make([]string, len(order))
	for rank, id := range order {
		ranked[rank] = fmt.Sprintf("%07d-%s", rank, id)
	}
	forth, back := newRenaming(order, ranked), newRenaming(ranked, order)

	scenario := s.start
	scenario.Group = *forth.group(&scenario.Group)
	scenario.Hosts = forth.hosts(scenario.Hosts)
	for _, c := range s.changes {
		scenario.Events = append(scenario.Events, forth.event(c))
	}

	result, err := simulation.Run(ctx, &scenario, s.result.Strategy, a)
	if err != nil {
		return nil, err
	}

	result = result.Map(back.step)
	result.Hosts = s.result.Hosts
	for i := range result.Steps {
		result.Steps[i].Event = s.result.Steps[i].Event
	}
	return result, nil
}

// Repeats reports whether new IDs in the old order leave every assignment as it
// is. If they do not, the assignor goes by more than the order: it may match or
// hash the IDs. The results of [Script.Run] then say nothing about a real group.
func (s *Script) Repeats(ctx context.Context, o Orders, a strategy.Assignor) bool {
	order := slices.Clone(o.Fixed)
	for _, m := range o.Free {
		order = append(order, m.ID)
	}
	slices.Sort(order)

	again, err := s.Run(ctx, order, a)
	if err != nil {
		return false
	}

	next, stop := iter.Pull2(again.Expand(simulation.Owners))
	defer stop()
	for _, step := range s.result.Expand(simulation.Owners) {
		_, repeated, _ := next()
		if !SameOwners(step.Group, &step.Assignment, &repeated.Assignment) {
			return false
		}
	}
	return true
}

// SameOwners reports whether two assignments give each member of g the same partitions.
func SameOwners(g *strategy.Group, a, b *strategy.Assignment) bool {
	return !slices.ContainsFunc(g.Members, func(m strategy.Member) bool {
		return !partitionlist.Equal(a.Members[m.ID], b.Members[m.ID])
	})
}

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
