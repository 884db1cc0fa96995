package protosim

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/preview"
	"github.com/assignkit/assignkit/internal/group/protocol"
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

// decide runs the assignor. In the assignor's input, member names and metadata
// come from the scenario, and owned partitions come from the JoinGroup
// requests. In the result, decide translates the names back to the
// coordinator's member IDs.
func (c *classic) decide(group *strategy.Group) (*strategy.Assignment, error) {
	byID := c.processesByID()
	asked := *group
	asked.Members = slices.Clone(group.Members)
	wireID := make(map[string]string, len(group.Members))
	for i := range asked.Members {
		m := &asked.Members[i]
		p := byID[m.ID]
		if p == nil {
			wireID[m.ID] = m.ID // the process exited but is still a member
			continue
		}
		name := p.spec.ID
		if _, taken := wireID[name]; taken {
			name = m.ID // a leaving and a joining member share this name, so use the member ID
		}
		wireID[name] = m.ID
		if m.ID == asked.Leader {
			asked.Leader = name
		}
		m.ID, m.Capacity, m.Draining, m.Labels = name, p.spec.Capacity, m.Draining || p.spec.Draining, p.spec.Labels
		m.Rack, m.Uptime, m.Signals = p.spec.Rack, p.spec.Uptime, p.spec.Signals
		if !c.hooks.Exist() {
			m.UserData = p.spec.UserData
		}
	}
	slices.SortFunc(asked.Members, func(a, b strategy.Member) int { return a.Compare(&b) })
	c.asked = &asked
	answer, err := c.runAssignor(&asked)
	if err != nil {
		return nil, err
	}
	c.markWanted(&answer)
	named := answer
	named.Members = make(map[string][]strategy.TopicPartitions, len(answer.Members))
	for name, list := range answer.Members {
		named.Members[wireID[name]] = list
	}
	named.UserData = make(map[string][]byte, len(answer.UserData))
	for name, data := range answer.UserData {
		named.UserData[wireID[name]] = data
	}
	named.Unassigned = slices.Clone(answer.Unassigned)
	for i := range named.Unassigned {
		if u := &named.Unassigned[i]; u.For != "" {
			u.For = wireID[u.For]
		}
	}
	return &named, nil
}

// runAssignor returns a validated assignment. While [classic.bootstrap] sets up
// the initial group, it returns the partitions that the members own in the
// scenario instead.
func (c *classic) runAssignor(g *strategy.Group) (strategy.Assignment, error) {
	if c.owners != nil {
		return claimed(c.owners, g), nil
	}
	ctx, err := c.hooks.Lead(c.ctx, g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	answer, err := c.assignor.Assign(ctx, g)
	if err == nil {
		err = strategy.Validate(g, &answer, strategy.ProtocolOf(c.assignor))
	}
	return answer, err
}

// The claimed function returns an assignment that leaves every partition with
// its current owner in t.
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
		for _, tp := range list {
			for _, n := range tp.Partitions {
				c.ledger.want(strategy.TopicPartition{Topic: tp.Topic, Partition: n}, !c.unread[tp.Topic], c.now)
			}
		}
	}
	for i := range a.Unassigned {
		if u := &a.Unassigned[i]; u.Reason != strategy.ReasonWithheld {
			c.ledger.want(strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}, false, c.now)
		}
	}
}

// encode builds the assignments for the leader's SyncGroup request.
func (c *classic) encode(
	join *protocol.Join, group *strategy.Group, a *strategy.Assignment,
) ([]protocol.MemberAssignment, error) {
	var hints map[string]protocol.UserData
	if c.cfg.Protocol == HandOver {
		units, err := strategy.UnitsOf(c.ctx, c.assignor, c.asked)
		if err != nil && handover.CanPostpone(join) {
			return nil, err
		}
		timing := handover.Timing{Heartbeat: c.cfg.Heartbeat}
		a, hints = handover.Arrange(join, group, a, handover.Policy{Units: units}, timing)
	}
	out, err := join.EncodeAssignments(group.Generation, a, hints)
	if err != nil {
		return nil, fmt.Errorf("protosim: %w", err)
	}
	return out, nil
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
