package coordinator

import "github.com/assignkit/assignkit/internal/group/wire"

// join handles JoinGroup. A rejected or redundant request gets its response at
// once. Every other request waits until the join phase completes.
func (m *Machine) join(id uint64, request *wire.Join) {
	refuse := func(code wire.Code) { m.reply(id, wire.JoinReply{Code: code, MemberID: request.MemberID}) }
	if request.Session < m.cfg.SessionMin || request.Session > m.cfg.SessionMax {
		refuse(wire.InvalidSessionTimeout)
		return
	}

	// Only a join without a member id may create a group.
	if request.MemberID != "" && m.groups[request.Group] == nil {
		refuse(wire.UnknownMemberID)
		return
	}
	joined := m.group(request.Group)

	switch {
	case !m.hasRoom(joined, request.MemberID):
		m.evict(joined, request.MemberID)
		refuse(wire.GroupMaxSizeReached)
		return
	case !joined.supports(request.Offers):
		refuse(wire.InconsistentGroupProtocol)
		return
	case request.MemberID == "":
		m.joinWithoutID(id, request, joined)
		return
	case request.InstanceID == "" && joined.dropPending(request.MemberID):
		// A new dynamic member is back with the id from MEMBER_ID_REQUIRED.
		m.add(id, request, joined, request.MemberID)
		return
	}

	known, code := joined.find(request.MemberID, request.InstanceID)
	if code != wire.None {
		refuse(code)
		return
	}
	m.joinAgain(id, request, joined, known)
}

// hasRoom reports whether MaxSize allows a join. During the join phase, only
// members that have rejoined count, so a new member can displace a slow one.
// Pending member ids never count.
func (m *Machine) hasRoom(g *group, id string) bool {
	x := g.member(id)
	if m.cfg.MaxSize == 0 || g.state == Empty {
		return true
	}
	if g.state != Preparing {
		return x != nil || len(g.members) < m.cfg.MaxSize
	}

	waiting := 0
	for _, y := range g.members {
		if y.joining != 0 {
			waiting++
		}
	}
	return x != nil && x.joining != 0 || waiting < m.cfg.MaxSize
}

// evict removes a member for which the group has no room. As in Kafka, this
// does not complete a join phase that was waiting only for that member.
func (m *Machine) evict(g *group, id string) {
	g.dropPending(id)
	if x := g.member(id); x != nil {
		m.remove(g, x)
	}
}

// joinWithoutID adds or replaces a static member. A dynamic member gets an id
// and must join again.
func (m *Machine) joinWithoutID(id uint64, r *wire.Join, g *group) {
	x := g.static(r.InstanceID)
	switch {
	case x != nil:
		m.replaceStatic(id, r, g, x)
	case r.InstanceID != "":
		m.add(id, r, g, m.newID(r.InstanceID))
	default:
		name := m.newID(r.ClientID)
		g.pending = append(g.pending, pendingMember{id: name, expires: m.now + r.Session})
		m.reply(id, wire.JoinReply{Code: wire.MemberIDRequired, MemberID: name})
	}
}

// joinAgain handles a known member's join. It starts a rebalance only if the
// metadata has changed, or if the member leads a stable group.
func (m *Machine) joinAgain(id uint64, r *wire.Join, g *group, x *member) {
	same := x.sameOffers(r.Offers)
	switch {
	case g.state == Completing && same, g.state == Stable && same && x.id != g.leader:
		m.touch(x)
		m.reply(id, m.joinReply(g, x))
		return
	}

	m.update(x, id, r)
	if g.state == Preparing {
		m.tryCompleteJoin(g)
		return
	}
	m.prepare(g)
}

// update stores a member's new metadata. If the member has an earlier JoinGroup
// request pending, that request never gets a response.
func (m *Machine) update(x *member, id uint64, r *wire.Join) {
	x.offers = r.Offers
	x.client = r.ClientID
	if x.session == 0 || !m.cfg.KeepsTimeouts {
		x.session = r.Session
		x.rebalance = r.Rebalance
	}
	x.joining = id
	m.touch(x)
}

// add adds a new member and starts or continues a rebalance.
func (m *Machine) add(id uint64, r *wire.Join, g *group, name string) {
	x := &member{id: name, instance: r.InstanceID}
	m.update(x, id, r)
	g.members = append(g.members, x)
	if g.leader == "" || g.state == Empty {
		g.leader = name
	}

	if g.state == Preparing {
		g.grew = true
		m.tryCompleteJoin(g)
		return
	}
	m.prepare(g)
}

// replaceStatic gives a restarted static member a new id and fences the old
// one. A stable group rebalances only if its assignor changes.
func (m *Machine) replaceStatic(id uint64, r *wire.Join, g *group, x *member) {
	former := x.id
	m.answerJoin(x, wire.JoinReply{Code: wire.FencedInstanceID, MemberID: former})
	m.answerSync(x, wire.SyncReply{Code: wire.FencedInstanceID})

	x.id = m.newID(r.InstanceID)
	leads := g.leader == former
	if leads {
		g.leader = x.id
	}
	m.update(x, id, r)

	switch g.state {
	case Stable:
		if g.vote() != g.protocol {
			m.prepare(g)
			return
		}
		m.persist(g)
		reply := m.joinReply(g, x)
		if leads && !m.cfg.AskRestartedLeader {
			reply.Leader, reply.Members = former, nil // keep the restarted leader from computing a new assignment
		}
		m.answerJoin(x, reply)
	case Preparing:
		m.tryCompleteJoin(g)
	default:
		m.prepare(g)
	}
}

// joinReply returns a member's JoinGroup response for the current generation.
func (m *Machine) joinReply(g *group, x *member) wire.JoinReply {
	r := wire.JoinReply{MemberID: x.id, Generation: g.generation, Protocol: g.protocol, Leader: g.leader}
	if x.id == g.leader {
		r.Members = g.list()
	}
	return r
}
