package coordinator

import (
	"slices"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// touch restarts a member's session timeout.
func (m *Machine) touch(x *member) { x.expires = m.now + x.session }

// waits reports whether the member has a pending join or sync. That request
// blocks its heartbeats, so its session does not expire meanwhile.
func (m *member) waits() bool { return m.joining != 0 || m.syncing != 0 }

// expire applies session and rebalance timeouts.
func (m *Machine) expire() {
	if m.phase != Ready {
		return
	}

	for _, g := range m.sorted() {
		m.expireMembers(g)
		if m.now >= g.deadline {
			switch g.state {
			case Preparing:
				m.endJoin(g)
			case Completing, Stable:
				m.expireSyncs(g)
			}
		}
	}
}

func (m *Machine) expireMembers(g *group) {
	pending := len(g.pending)
	g.pending = slices.DeleteFunc(g.pending, func(p pendingMember) bool { return m.now >= p.expires })

	some := m.removeWhere(g, func(x *member) bool { return !x.waits() && m.now >= x.expires })
	if some {
		m.afterRemoval(g)
	} else if len(g.pending) < pending {
		m.tryCompleteJoin(g)
	}
}

// expireSyncs removes members that did not sync within the rebalance timeout.
func (m *Machine) expireSyncs(g *group) {
	g.deadline = Never
	some := m.removeWhere(g, func(x *member) bool { return !x.synced })
	if some {
		m.afterRemoval(g)
	}
}

// wake returns the time of the next timeout.
func (m *Machine) wake() Time {
	next := Never
	if m.phase != Ready {
		return next
	}

	for _, g := range m.groups {
		for _, x := range g.members {
			if !x.waits() {
				next = min(next, x.expires)
			}
		}
		for _, p := range g.pending {
			next = min(next, p.expires)
		}
		if g.state == Preparing || g.state == Completing || g.state == Stable {
			next = min(next, g.deadline)
		}
	}
	return next
}

func (m *Machine) answerJoin(x *member, r wire.JoinReply) {
	if x.joining != 0 {
		m.reply(x.joining, r)
		x.joining = 0
		m.touch(x)
	}
}

func (m *Machine) answerSync(x *member, r wire.SyncReply) {
	if x.syncing != 0 {
		m.reply(x.syncing, r)
		x.syncing = 0
		m.touch(x)
	}
}
