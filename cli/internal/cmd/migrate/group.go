package migrate

import (
	"errors"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// A group simulates a coordinator and its members. The members rebalance but
// consume nothing.
type group struct {
	machine *coordinator.Machine
	last    uint64
	answers map[uint64]wire.Reply
	members []*member
}

// A member is one application instance, across restarts.
type member struct {
	list     []strategyName
	instance string // "" for a dynamic member
	id       string
	joining  uint64 // the ID of the member's pending JoinGroup request, or 0
	in       bool   // the member is running and has joined the group
	joined   wire.JoinReply
}

func newGroup(list []strategyName, members int, static bool) *group {
	g := &group{machine: coordinator.New(coordinator.Config{}), answers: map[uint64]wire.Reply{}}
	g.step(coordinator.Elected{Epoch: 1})
	g.step(coordinator.Replayed{})
	for i := range members {
		m := &member{list: list}
		if static {
			m.instance = fmt.Sprintf("member-%d", i+1)
		}
		g.members = append(g.members, m)
	}
	return g
}

func (g *group) step(in coordinator.Input) {
	for _, r := range g.machine.Step(0, in).Replies { // no time passes
		g.answers[r.ID] = r.Body
	}
}

func (g *group) ask(r wire.Request) uint64 {
	g.last++
	g.step(coordinator.Received{ID: g.last, Request: r})
	return g.last
}

// take returns the response to a request, or nil while it is pending.
func (g *group) take(id uint64) wire.Reply {
	r := g.answers[id]
	delete(g.answers, id)
	return r
}

func (g *group) join(m *member) uint64 {
	r := wire.Join{Group: "group", MemberID: m.id, InstanceID: m.instance, ClientID: "member", Session: time.Minute, Rebalance: time.Minute}
	for _, n := range m.list {
		r.Offers = append(r.Offers, wire.Offer{Name: n.wire})
	}
	return g.ask(r)
}

// leave shuts a member down. Only a dynamic member sends LeaveGroup.
func (g *group) leave(m *member) {
	if m.instance == "" {
		g.take(g.ask(wire.Leave{Group: "group", MemberID: m.id}))
	}
	m.in, m.id = false, ""
}

// enter joins a new process to the group, and returns the error code.
func (g *group) enter(m *member) wire.Code {
	id := g.join(m)
	r, answered := g.take(id).(wire.JoinReply)
	if answered && r.Code == wire.MemberIDRequired {
		m.id = r.MemberID
		id = g.join(m)
		r, answered = g.take(id).(wire.JoinReply)
	}
	switch {
	case !answered:
		m.joining = id
	case r.Code != wire.None:
		return r.Code
	default: // the join completed at once, as it can when a static member restarts
		m.id, m.joined = r.MemberID, r
	}
	m.in = true
	return wire.None
}

// settle completes any rebalance in progress by rejoining all members.
func (g *group) settle() error {
	for range len(g.members) + 2 {
		rest := g.hear()
		for _, m := range g.members {
			if m.in && m.joining == 0 && g.rebalances(m) {
				m.joining = g.join(m)
				rest = false
			}
		}
		if rest {
			g.sync()
			return nil
		}
	}
	return errors.New("the group does not become stable")
}

// hear processes JoinGroup responses, and reports whether all have arrived.
func (g *group) hear() bool {
	all := true
	for _, m := range g.members {
		if m.joining == 0 {
			continue
		}
		r, ok := g.take(m.joining).(wire.JoinReply)
		if !ok {
			all = false
			continue
		}
		m.joining = 0
		m.joined = r
		m.id = r.MemberID
	}
	return all
}

// rebalances sends a heartbeat to learn whether the group is rebalancing.
func (g *group) rebalances(m *member) bool {
	r, _ := g.take(g.ask(wire.Heartbeat{Group: "group", MemberID: m.id, InstanceID: m.instance, Generation: m.joined.Generation})).(wire.HeartbeatReply)
	return r.Code == wire.RebalanceInProgress || r.Code == wire.IllegalGeneration
}

// sync completes a rebalance with empty assignments.
func (g *group) sync() {
	for _, m := range g.members {
		if m.in {
			g.ask(wire.Sync{Group: "group", MemberID: m.id, InstanceID: m.instance, Generation: m.joined.Generation, Protocol: m.joined.Protocol})
		}
	}
	clear(g.answers)
}

// protocol returns the selected assignor, or "" for an empty group.
func (g *group) protocol() string {
	for _, m := range g.members {
		if m.in {
			return m.joined.Protocol
		}
	}
	return ""
}
