package protosim

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// MaxMembers is the size limit of a simulated group.
const MaxMembers = 5_000

// Play returns the cost of each step of r, which the given assignor produced.
// In step 0, all members join a new group and start with any partitions that
// they own in the scenario.
//
// If crash is set, departing members send no LeaveGroup. If the assignor is
// nil, each step ends with the assignment recorded in r.
func Play(ctx context.Context, cfg Config, r *simulation.Result, a strategy.Assignor, crash bool) ([]Cost, error) {
	past := &recorded{}
	if a == nil {
		a = past
	}
	g, err := New(cfg, visible(cfg.Protocol, r.Steps[0].Group).Topics, a)
	if err != nil {
		return nil, err
	}
	defer g.Close(ctx)
	costs := make([]Cost, len(r.Steps))
	var before *strategy.Group
	for i, played := range r.Expand(simulation.Owners) {
		after := visible(cfg.Protocol, played.Group)
		if len(after.Members) > MaxMembers {
			return nil, fmt.Errorf("%w: %d members; the maximum is %d", ErrConfig, len(after.Members), MaxMembers)
		}
		past.goal = &played.Assignment
		c := difference(before, after, crash)
		step := fmt.Sprintf("step %d (%s)", i, played.Event)
		costs[i], err = g.Apply(guard.At(ctx, step), c)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", step, err)
		}
		before = after
	}
	return costs, nil
}

// visible returns g without the data that the protocol cannot transmit. Only
// classic protocols carry capacities, draining, labels, weights and signals.
func visible(p Protocol, g *strategy.Group) *strategy.Group {
	if p.Classic() {
		return g
	}
	bare := &strategy.Group{Topics: make([]strategy.Topic, len(g.Topics)), Members: make([]strategy.Member, len(g.Members))}
	for i := range g.Topics {
		bare.Topics[i] = strategy.Topic{Name: g.Topics[i].Name, Partitions: g.Topics[i].Partitions}
	}
	for i := range g.Members {
		m := &g.Members[i]
		bare.Members[i] = strategy.Member{ID: m.ID, InstanceID: m.InstanceID, Topics: m.Topics, Owned: m.Owned, Generation: m.Generation}
	}
	return bare
}

// ChangeOf returns the change that leads to the given step. The step number
// must be at least 1.
func ChangeOf(r *simulation.Result, step int, crash bool) Change {
	return difference(r.Step(step-1, simulation.Owners).Group, r.Step(step, simulation.Owners).Group, crash)
}

// difference returns the change that turns the first group into the second.
func difference(before, after *strategy.Group, crash bool) Change {
	var c Change
	if before == nil {
		return Change{Join: after.Members}
	}
	if !slices.EqualFunc(before.Topics, after.Topics, sameTopic) {
		c.Topics = after.Topics
	}
	was := make(map[string]*strategy.Member, len(before.Members))
	for i := range before.Members {
		was[before.Members[i].ID] = &before.Members[i]
	}
	for i := range after.Members {
		m := &after.Members[i]
		old := was[m.ID]
		delete(was, m.ID)
		switch {
		case old == nil:
			c.Join = append(c.Join, *m)
		case !sameMember(old, m):
			c.Set = append(c.Set, *m)
		}
	}
	gone := slices.Sorted(maps.Keys(was))
	if crash {
		c.Crash = gone
	} else {
		c.Leave = gone
	}
	return c
}

func sameTopic(a, b strategy.Topic) bool {
	return a.Name == b.Name && a.Partitions == b.Partitions && slices.Equal(a.Weights, b.Weights) && slices.EqualFunc(a.Racks, b.Racks, slices.Equal) &&
		slices.Equal(a.LeaderRacks, b.LeaderRacks) && maps.EqualFunc(a.Signals, b.Signals, slices.Equal)
}

// sameMember compares two members' metadata, ignoring their owned partitions.
func sameMember(a, b *strategy.Member) bool {
	return a.Rack == b.Rack && slices.Equal(a.Topics, b.Topics) && a.Share() == b.Share() && maps.Equal(a.Labels, b.Labels) &&
		a.Uptime == b.Uptime && maps.Equal(a.Signals, b.Signals)
}

// recorded is an assignor that reproduces the recorded assignment of a step.
type recorded struct {
	goal *strategy.Assignment
}

func (*recorded) Name() string { return "recorded" }

// Assign returns the recorded assignment. It also handles rounds that were not
// recorded, such as a round before all new members have joined. If a
// partition's recorded owner is absent, the partition stays with its current
// owner or goes to the first subscriber.
func (r *recorded) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	left := map[strategy.TopicPartition]bool{} // partitions that the recorded assignment leaves unassigned
	for _, u := range r.goal.Unassigned {
		left[strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}] = u.Reason != strategy.ReasonWithheld
	}
	owner := t.Owners(r.goal)
	var unassigned []strategy.Unassigned
	for i, to := range owner {
		topic, _ := t.Locate(i)
		switch at := t.Name(i); {
		case to >= 0 && t.Subscribed(int(to), topic):
		case len(t.Readers(topic)) == 0:
			owner[i] = strategy.NoOwner
		case left[at]:
			unassigned = append(unassigned, strategy.Unassigned{Topic: at.Topic, Partition: at.Partition, Reason: strategy.ReasonIneligible})
		case t.Keeper(i) >= 0:
			owner[i] = int32(t.Keeper(i))
		default:
			owner[i] = t.Readers(topic)[0]
		}
	}
	a := t.Assignment(owner)
	a.Unassigned = unassigned
	return a, nil
}
