package migrate

import (
	"errors"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// A group is members that do nothing but join, before one coordinator.
type group struct {
	machine *coordinator.Machine
	last    uint64
	answers map[uint64]wire.Reply
	members []*member
}

// A member is one process after another.
type member struct {
	list     []strategyName
	instance string // "" of a dynamic one
	id       string
	joining  uint64 // its join without an answer, 0 for none
	in       bool   // the group knows it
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

// take returns what a request was answered, nil as long as it was not.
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

// leave takes a dynamic member out, as it does by itself when it closes. A static one only stops.
func (g *group) leave(m *member) {
	if m.instance == "" {
		g.take(g.ask(wire.Leave{Group: "group", MemberID: m.id}))
	}
	m.in, m.id = false, ""
}

// enter has a process join that the group does not know yet. It returns what it is refused with, or None.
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
	default: // a static member that takes its old place
		m.id, m.joined = r.MemberID, r
	}
	m.in = true
	return wire.None
}

// settle has everybody who is in the group join the round that is under way, and ends it. Without one it changes nothing.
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

// hear takes in the answers to joins, and says whether none is missing.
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
		m.joining, m.joined, m.id = 0, r, r.MemberID
	}
	return all
}

// rebalances asks the coordinator, as members do by their heartbeats.
func (g *group) rebalances(m *member) bool {
	r, _ := g.take(g.ask(wire.Heartbeat{Group: "group", MemberID: m.id, InstanceID: m.instance, Generation: m.joined.Generation})).(wire.HeartbeatReply)
	return r.Code == wire.RebalanceInProgress || r.Code == wire.IllegalGeneration
}

// sync ends a round: nobody is given anything, which does not matter here.
func (g *group) sync() {
	for _, m := range g.members {
		if m.in {
			g.ask(wire.Sync{Group: "group", MemberID: m.id, InstanceID: m.instance, Generation: m.joined.Generation, Protocol: m.joined.Protocol})
		}
	}
	clear(g.answers)
}

// protocol is what the group has chosen, "" of one without members.
func (g *group) protocol() string {
	for _, m := range g.members {
		if m.in {
			return m.joined.Protocol
		}
	}
	return ""
}
