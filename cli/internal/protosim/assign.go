package protosim

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// processesByID indexes the processes by their coordinator-issued member ids.
func (c *classic) processesByID() map[string]*process {
	byID := make(map[string]*process, len(c.order))
	for _, p := range c.order {
		if id, _, _ := p.machine.Identity(); id != "" {
			byID[id] = p
		}
	}
	return byID
}

// plan computes and encodes the leader's assignment.
func (c *classic) plan(compute *membership.Compute, memory *round.Memory) membership.Computed {
	in := membership.Computed{Generation: compute.Generation, Reissue: compute.Reissue, Topics: c.counts}
	join, leader, wireIDs := c.decodeJoin(compute)
	round := round.Round{
		Assignor: c.assignor, Assign: c.runAssignor, Join: join, Memory: memory, NoTimeouts: true,
		Group: preview.Declared(c.assignor, join.Group(groupName, compute.Generation, leader, c.topics)),
	}
	if c.cfg.Protocol == HandOver {
		round.HandOver = &handover.Timing{Heartbeat: c.cfg.Heartbeat}
	}
	in.Assignments, in.Withheld, in.Err = c.runRound(&round)
	for i := range in.Assignments {
		in.Assignments[i].ID = wireIDs[in.Assignments[i].ID]
	}
	c.err = cmp.Or(c.err, in.Err)
	c.withheld = in.Withheld
	return in
}

func (c *classic) runRound(round *round.Round) (_ []protocol.MemberAssignment, withheld bool, _ error) {
	d, err := round.Decide(c.ctx)
	if err != nil {
		return nil, false, err
	}
	c.markWanted(&d.Assignment)
	round.Warn = func(_ string, err error) { c.err = cmp.Or(c.err, err) }
	sent, hints := round.Arrange(c.ctx, d)
	encoded, err := round.Join.EncodeAssignments(d.Group.Generation, sent, hints)
	if err != nil {
		return nil, false, fmt.Errorf("protosim: %w", err)
	}
	return encoded, d.Assignment.Withholds(), nil
}

// decodeJoin returns the members under the scenario's names, and with its
// metadata. Owned partitions come from the JoinGroup requests. It also returns
// the leader's name, and the coordinator's member id for each name.
func (c *classic) decodeJoin(
	compute *membership.Compute,
) (join *protocol.Join, leader string, wireIDs map[string]string) {
	byID := c.processesByID()
	members := slices.Clone(compute.Members)
	slices.SortFunc(members, func(a, b protocol.JoinMember) int { return cmp.Compare(a.ID, b.ID) })

	wireIDs = make(map[string]string, len(members))
	for i := range members {
		id := members[i].ID
		// A member keeps its id if its process has exited, or if a leaving and a
		// joining member share a name.
		if p := byID[id]; p != nil && wireIDs[p.spec.ID] == "" {
			members[i].ID = p.spec.ID
		}
		wireIDs[members[i].ID] = id
		if id == compute.Leader {
			leader = members[i].ID
		}
	}

	join = c.format.DecodeJoin(members)
	for i := range join.Members {
		member := &join.Members[i]
		owner := byID[wireIDs[member.ID]]
		if owner == nil {
			continue
		}

		// The simulated processes are not configured with most of these
		// properties, so they come from the scenario.
		member.Capacity = owner.spec.Capacity
		member.Draining = member.Draining || owner.spec.Draining
		member.Labels = owner.spec.Labels
		member.Rack = owner.spec.Rack
		member.Uptime = owner.spec.Uptime
		member.Signals = owner.spec.Signals

		// With hooks, the user data has already arrived in the JoinGroup
		// request.
		if !c.hooks.Exist() {
			member.UserData = owner.spec.UserData
		}
	}
	return join, leader, wireIDs
}

// runAssignor returns a validated assignment. While [classic.bootstrap] sets up
// the initial group, it returns the partitions that the members own in the
// scenario instead.
func (c *classic) runAssignor(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if c.owners != nil {
		return claimed(c.owners, g), nil
	}
	ctx, err := c.hooks.Lead(ctx, g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	answer, err := preview.Assign(ctx, c.assignor, g)
	if err == nil {
		err = strategy.Validate(g, &answer, strategy.ProtocolOf(c.assignor))
	}
	return answer, err
}

// claimed returns an assignment that leaves every partition with its current
// owner in t.
func claimed(t *strategy.Table, g *strategy.Group) strategy.Assignment {
	lists := map[string][]strategy.TopicPartition{}
	for i := range t.Group.Topics {
		topic := &t.Group.Topics[i]
		for n := range topic.Partitions {
			if owner := t.Owner(t.Base(i) + int(n)); owner >= 0 {
				id := t.Group.Members[owner].ID
				lists[id] = append(lists[id], strategy.TopicPartition{Topic: topic.Name, Partition: n})
			}
		}
	}
	a := strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}}
	for i := range g.Members {
		id := g.Members[i].ID
		a.Members[id] = strategy.ByTopic(lists[id])
	}
	return a
}

// markWanted records which partitions should have an owner. A partition that
// the assignor leaves unassigned on purpose does not count towards downtime.
func (c *classic) markWanted(a *strategy.Assignment) {
	for _, list := range a.Members {
		for _, tp := range partitionlist.Flatten(list) {
			c.ledger.want(tp, !c.unread[tp.Topic], c.now)
		}
	}
	for i := range a.Unassigned {
		if u := &a.Unassigned[i]; u.Reason != strategy.ReasonWithheld {
			c.ledger.want(strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}, false, c.now)
		}
	}
}

// adaptAssignor returns an eager or cooperative version of the assignor, as the
// protocol requires.
func adaptAssignor(p Protocol, a strategy.Assignor) (strategy.Assignor, error) {
	if each, ok := a.(*preview.PerMember); ok {
		return each.Map(func(a strategy.Assignor) (strategy.Assignor, error) { return adaptAssignor(p, a) })
	}
	cooperative := strategy.ProtocolOf(a) == strategy.ProtocolCooperative
	switch {
	case p == Eager && cooperative:
		w, ok := a.(strategy.Wrapper)
		if !ok || strategy.ProtocolOf(w.Unwrap()) == strategy.ProtocolCooperative {
			return nil, fmt.Errorf("%w: assignor %q is always cooperative, so it cannot use the eager protocol",
				ErrConfig, a.Name())
		}
		return w.Unwrap(), nil
	case p != Eager && !cooperative:
		return strategy.Cooperative(a), nil
	}
	return a, nil
}
