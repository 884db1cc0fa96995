package coordinator

import (
	"slices"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// prepare starts a rebalance.
func (m *Machine) prepare(g *group) {
	if g.state == Completing {
		for _, x := range g.members {
			m.answerSync(x, wire.SyncReply{Code: wire.RebalanceInProgress})
		}
	}

	g.initial = g.state == Empty
	g.grew = false
	g.latest = m.now + g.rebalanceTimeout()
	g.deadline = g.latest
	if g.initial {
		g.deadline = m.now + m.cfg.InitialDelay
	}
	g.state = Preparing

	if m.now >= g.deadline {
		m.endJoin(g)
		return
	}
	m.tryCompleteJoin(g)
}

// endJoin completes the join phase at its deadline. If a member joined during
// the initial delay, endJoin extends the delay instead.
func (m *Machine) endJoin(g *group) {
	if g.initial && g.grew && m.now < g.latest {
		g.grew = false
		g.deadline = min(m.now+m.cfg.InitialDelay, g.latest)
		return
	}
	m.completeJoin(g)
}

// tryCompleteJoin completes the join phase if all members have joined.
func (m *Machine) tryCompleteJoin(g *group) {
	if g.state != Preparing || g.initial || len(g.pending) > 0 && len(g.members) > 0 {
		return
	}

	for _, x := range g.members {
		if x.joining == 0 {
			return
		}
	}
	m.completeJoin(g)
}

// completeJoin starts a new generation. It removes dynamic members that have
// not joined. Static members stay, but must still sync before the deadline.
func (m *Machine) completeJoin(g *group) {
	m.removeWhere(g, func(x *member) bool { return x.joining == 0 && x.instance == "" })

	g.initial = false
	if len(g.members) == 0 {
		m.becomeEmpty(g)
		return
	}

	// Only a member that awaits a JoinGroup response can lead.
	if leader := g.member(g.leader); leader == nil || leader.joining == 0 {
		i := slices.IndexFunc(g.members, func(x *member) bool { return x.joining != 0 })
		if i < 0 {
			g.deadline = m.now + g.rebalanceTimeout() // only absent static members remain; keep waiting
			return
		}
		g.leader = g.members[i].id
	}

	g.generation++
	g.protocol = g.vote()
	g.state = Completing
	g.deadline = m.now + g.rebalanceTimeout()

	for _, x := range g.members {
		x.synced, x.assignment = false, nil
		m.answerJoin(x, m.joinReply(g, x))
	}
}

func (m *Machine) becomeEmpty(g *group) {
	g.generation++
	g.state = Empty
	g.protocol = ""
	g.leader = ""
	g.deadline = Never
	m.persist(g)
}

// remove removes a member. As in Kafka, the member's pending JoinGroup gets a
// response, but its pending SyncGroup does not. Call afterRemoval to rebalance.
func (m *Machine) remove(g *group, x *member) {
	m.answerJoin(x, wire.JoinReply{Code: wire.UnknownMemberID, MemberID: x.id})
	g.members = slices.DeleteFunc(g.members, func(y *member) bool { return y == x })

	if g.leader == x.id {
		g.leader = ""
		if len(g.members) > 0 {
			g.leader = g.members[0].id
		}
	}
}

// afterRemoval starts or continues a rebalance after members were removed.
func (m *Machine) afterRemoval(g *group) {
	switch g.state {
	case Stable, Completing:
		m.prepare(g)
	case Preparing:
		m.tryCompleteJoin(g)
	}
}

// sync handles SyncGroup. It responds once the leader has sent the assignment.
func (m *Machine) sync(id uint64, r *wire.Sync) {
	g := m.lookup(r.Group)
	x, code := g.find(r.MemberID, r.InstanceID)
	switch {
	case code != wire.None:
	case r.Generation != g.generation:
		code = wire.IllegalGeneration
	case g.state == Preparing:
		code = wire.RebalanceInProgress
	case g.state == Empty:
		code = wire.UnknownMemberID
	}
	if code != wire.None {
		m.reply(id, wire.SyncReply{Code: code})
		return
	}

	m.touch(x)
	x.synced = true
	if g.state == Stable {
		m.reply(id, wire.SyncReply{Assignment: x.assignment})
		return
	}

	x.syncing = id
	if x.id == g.leader {
		m.assign(g, r)
	}
}

// assign makes the group stable with the leader's assignment.
func (m *Machine) assign(g *group, r *wire.Sync) {
	for _, a := range r.Assignments {
		if x := g.member(a.ID); x != nil {
			x.assignment = a.Assignment
		}
	}

	g.state = Stable
	m.persist(g)

	for _, x := range g.members {
		m.answerSync(x, wire.SyncReply{Assignment: x.assignment})
	}
}

func (m *Machine) heartbeat(r *wire.Heartbeat, down wire.Code) wire.Code {
	if down != wire.None {
		return down
	}

	g := m.lookup(r.Group)
	x, code := g.find(r.MemberID, r.InstanceID)
	switch {
	case code != wire.None:
		return code
	case r.Generation != g.generation:
		return wire.IllegalGeneration
	}

	m.touch(x)
	if g.state == Preparing {
		return wire.RebalanceInProgress
	}
	return wire.None
}

func (m *Machine) leave(r *wire.Leave, down wire.Code) wire.Code {
	if down != wire.None {
		return down
	}

	g := m.lookup(r.Group)
	if r.InstanceID == "" && g.dropPending(r.MemberID) {
		m.afterRemoval(g) // Kafka rebalances even a stable group here
		return wire.None
	}

	// A request may name a static member by its instance id alone.
	id := r.MemberID
	if x := g.static(r.InstanceID); x != nil && id == "" {
		id = x.id
	}
	x, code := g.find(id, r.InstanceID)
	if code != wire.None {
		return code
	}

	m.remove(g, x)
	m.afterRemoval(g)
	return wire.None
}

// removeWhere removes the members that match, and reports whether any did.
func (m *Machine) removeWhere(g *group, matches func(*member) bool) (some bool) {
	for _, x := range slices.Clone(g.members) {
		if matches(x) {
			m.remove(g, x)
			some = true
		}
	}
	return some
}
