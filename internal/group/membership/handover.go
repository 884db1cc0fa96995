package membership

import (
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// Handing over. What a leader takes from a member it hands out in the round that follows, which it announces along with the assignment; see
// package handover. Until then the member works on what it is to give up (it is retained), and prepares for what is to come. Who gives
// nothing up joins the round when it was announced. Who does goes on a little longer; then it stops, revokes, commits, and joins: last of
// all, so that the round is complete and the partitions are away for a few messages only. A revocation that takes long does not hold the
// round up: the member joins all the same, still claiming those partitions and saying that it is releasing them, and joins again when it
// has. The others look for that by heartbeats that are frequent at first.
//
// A member that leaves does the same with all it has. It says that it is draining, and its farewell takes the place of its join.

// An announcedRound is the follow-up rebalance that the leader has announced.
type announcedRound struct {
	since Time          // when it was announced; 0 if none was
	at    Time          // when to join it; 0 if the group does not know yet when it will be
	grace time.Duration // how much later to join a round in which something is to be given up
}

// follow takes over an assignment that was received, and does as was announced along with it.
func (m *Machine) follow(given set, userData []byte) {
	gives := m.claimed.minus(given)
	m.becomeStable()
	m.heartbeatAt = m.now + m.cfg.Heartbeat/2 + m.cfg.backoffPart(m.cfg.Heartbeat/2, m.requests)
	if m.cfg.Steady {
		m.heartbeatAt = m.now + m.cfg.Heartbeat
	}
	hint := m.announcement(userData)
	m.coming = newSet(hint.Coming).minus(given).minus(m.announced).filter(m.mayCome)
	retainable := m.retainable(gives)
	m.assign(given)
	if hint.FollowUp != nil {
		m.schedule(hint.FollowUp)
	}
	m.followPostponed(hint.Postponed)
	if len(gives) == 0 {
		return
	}
	m.retained = retainable
	switch {
	case len(m.retained) > 0 && m.next.at > 0:
		m.next.at += max(m.next.grace, m.roundCost())
	case len(m.retained) > 0 && m.next.since > 0:
		m.becomeRevoking(Reason{FollowUp, "partitions were given up"}, m.now+m.patience())
	default: // the group knows already that it is to wait for this
		m.becomeRevoking(Reason{FollowUp, "partitions were given up"}, Never)
	}
}

// announcement is what the leader says along with an assignment, nothing if that makes no sense or the member does not take part.
func (m *Machine) announcement(userData []byte) protocol.UserData {
	if !m.cfg.handsOver() {
		return protocol.UserData{}
	}
	u, _, _ := protocol.DecodeUserData(userData)
	return u
}

// schedule notes when the next round is to be. A leader may be wrong: it must not keep the group waiting for long.
func (m *Machine) schedule(f *protocol.FollowUp) {
	m.next = announcedRound{since: max(m.now, 1), grace: min(f.Grace, m.cfg.Rebalance/4)}
	if f.After > 0 {
		m.next.at = m.now + min(f.After, m.cfg.Rebalance/2)
		return
	}
	m.heartbeatAt = m.now + m.pulse()
}

// followUp joins the round that was announced, or leaves in its place.
func (m *Machine) followUp() {
	switch {
	case m.parting != nil && m.drainTold && !m.preparation.outgoing:
		m.becomeLeaving(*m.parting)
	case len(m.retained) > 0:
		m.becomeRevoking(Reason{FollowUp, "partitions were given up"}, m.now+m.patience())
	default:
		m.becomeRevoking(Reason{Announced, "the round that was announced"}, m.now)
	}
}

const (
	// shortRevoke is how long a member waits for a revocation, beyond what it takes to commit, before it joins a round that others wait in. One
	// that is known to take a little longer is waited for, up to longRevoke; for one that takes long nobody waits.
	shortRevoke = 10 * time.Millisecond
	longRevoke  = 100 * time.Millisecond

	// foreignRevoke is both where some member hears of a round by heartbeats that are seconds apart: a further round would take that long, with
	// the partition away.
	foreignRevoke = time.Second

	slowSync     = 50 * time.Millisecond
	maxRoundCost = 2 * time.Second
)

// patience is how long to wait for a Revoke before joining a round that others wait in, going by the last one and by recent commits.
func (m *Machine) patience() time.Duration {
	long, wait := longRevoke, min(max(m.revokeTook, m.commitTook), longRevoke)+shortRevoke
	if m.foreign() {
		long = min(foreignRevoke, m.cfg.Rebalance/8)
		wait = long
	}
	if !m.cfg.handsOver() || m.revokeTook > max(long, m.roundCost()) {
		return 0
	}
	return max(wait, m.roundCost())
}

// roundCost estimates how long one more round would keep a partition idle, if
// the group is slow, as on an overloaded machine. Otherwise it is 0. Waiting that
// long for other members or for a commit is cheaper than the round. The last sync
// was one of about four requests that a round takes.
func (m *Machine) roundCost() time.Duration {
	if m.syncTook < slowSync {
		return 0
	}
	return min(4*m.syncTook, maxRoundCost, m.cfg.Rebalance/8)
}

// foreign says whether there is a member that does not follow announcements, as far as is known: the leader gives no such one less time than
// its heartbeats are apart, and one that does not follow itself announces nothing.
func (m *Machine) foreign() bool { return m.next.since == 0 || m.next.grace >= foreignRevoke }

// fastest is the shortest time between heartbeats.
const fastest = 30 * time.Millisecond

// pulse is the time until the next heartbeat. While a round is awaited whose time nobody knows, it is noticed with a delay of a hundredth of
// the time that it took to come.
// A postponed move leaves no partition idle, so a tenth is enough for that.
func (m *Machine) pulse() time.Duration {
	switch {
	case m.next.since > 0 && m.next.at == 0:
		return min(max((m.now-m.next.since)/100, fastest), m.cfg.Heartbeat)
	case m.preparation.since > 0:
		return min(max((m.now-m.preparation.since)/10, preparedPulse), m.cfg.Heartbeat)
	}
	return m.cfg.Heartbeat
}

// beginParting has the partitions moved away.
func (m *Machine) beginParting() {
	if !m.draining {
		m.draining = true
		m.want(Reason{Parting, "leaving"})
	}
}

// part leaves when there is nothing more to hand over, or nobody to hand it to, or no time.
func (m *Machine) part() {
	if m.parting == nil {
		return
	}
	lone := m.state == Stable && m.again == (Reason{}) && m.next.at == 0 && !m.preparation.outgoing
	lost := m.generation == strategy.NoGeneration || m.state == Rediscovering || m.state == Discovering
	late := m.now >= m.partBy
	if lone || lost || late || len(m.announced) == len(m.lost) {
		m.out.HandOverLate, m.out.Unprepared = late, late && m.preparation.outgoing
		m.becomeLeaving(*m.parting)
	}
}
