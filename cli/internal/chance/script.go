package chance

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"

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
	shared := len(a.Topics) > 0 && len(a.Topics) == len(b.Topics) && &a.Topics[0] == &b.Topics[0]
	return a.InstanceID == b.InstanceID && a.Rack == b.Rack && (shared || slices.Equal(a.Topics, b.Topics)) &&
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
