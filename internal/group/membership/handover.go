package membership

import (
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// A cooperative move takes two rounds: the first takes a partition from its
// owner, and the second assigns it. In a hand-over, the leader announces the
// second round in the first round's assignment; see package handover.
//
// Until that round, owners keep processing their outgoing (retained) partitions
// and receivers prefetch. A member with nothing to revoke joins at the
// announced time. An owner waits a grace period longer, then revokes, commits
// and joins. Its join completes the round, so the partitions are idle for only
// a few requests.
//
// A slow Revoke does not block the round. The owner joins anyway, claims the
// partitions and marks them as releasing. It joins again when Revoke returns.
// The other members send frequent heartbeats to notice that quickly.
//
// A leaving member first reports that it is draining. It then sends LeaveGroup
// in place of the second join.

// An announcedRound is the follow-up rebalance that the leader has announced.
type announcedRound struct {
	since Time          // when the leader announced the rebalance, or 0
	at    Time          // when to rejoin; 0 if the leader has set no time
	grace time.Duration // extra delay for a member that has partitions to revoke
}

// followAssignment makes the member stable with the given partitions, and
// applies the leader's hints in the assignment's user data. If the assignment
// omits partitions that the join claimed as owned, it also decides when to
// revoke them and join again.
func (m *Machine) followAssignment(given set, userData []byte) {
	outgoing := m.claimed.minus(given)
	m.becomeStable()

	// All members get their assignments at once. A random first interval
	// spreads their heartbeats out. [Config.Steady] imitates other clients,
	// which wait the full interval.
	interval := m.heartbeatInterval()
	m.heartbeatAt = m.now + interval/2 + m.cfg.randomPart(interval/2, m.requests)
	if m.cfg.Steady {
		m.heartbeatAt = m.now + interval
	}

	// The member prefetches the partitions that the second round will bring,
	// unless it has them already or does not know them as subscribed.
	hint := m.announcement(userData)
	m.coming = newSet(hint.Coming).minus(given).minus(m.announced).filter(m.mayCome)

	// An outgoing partition can be retained only if no Revoke or Lost was due
	// for it under the old assignment, which assign replaces.
	retainable := m.retainable(outgoing)
	m.assign(given)
	if hint.FollowUp != nil {
		m.schedule(hint.FollowUp)
	}

	// The other hints concern moves that wait for their new owners to prepare
	// (prepare.go), and the member's part in a rolling deploy (rollout.go).
	m.followPostponed(hint.Postponed)
	m.followRole(hint.Succession)
	m.followTrial(outgoing)

	if len(outgoing) == 0 {
		return
	}
	m.retained = retainable
	switch {
	case len(m.retained) > 0 && m.next.at > 0:
		// The owner keeps processing, and joins after the other members.
		m.next.at += max(m.next.grace, m.roundCost())
	case len(m.retained) > 0 && m.next.since > 0:
		// The second round has no set time, and the other members are already
		// watching for it. So the owner revokes now and joins soon.
		m.becomeRevoking(followUpReason, m.now+m.revokeWait())
	default: // the leader has scheduled no second rebalance, so finish revoking before the join
		m.becomeRevoking(followUpReason, Never)
	}
}

// announcement decodes the leader's hand-over hints. It returns the zero value
// if the hints are malformed or hand-overs are disabled.
func (m *Machine) announcement(userData []byte) protocol.UserData {
	if !m.cfg.handsOver() {
		return protocol.UserData{}
	}
	u, _, _ := protocol.DecodeUserData(userData)
	return u
}

// schedule records when the leader's follow-up rebalance is due. It caps the
// delays, so that a faulty leader cannot stall the group.
func (m *Machine) schedule(f *protocol.FollowUp) {
	m.next = announcedRound{since: max(m.now, 1), grace: min(f.Grace, m.cfg.Rebalance/4)}
	if f.After > 0 {
		m.next.at = m.now + min(f.After, m.cfg.Rebalance/2)
		return
	}

	// Without a time, only frequent heartbeats show when the rebalance begins.
	m.heartbeatAt = m.now + m.heartbeatDelay()
}

// followUp joins the follow-up rebalance that the leader announced. A member
// that is shutting down leaves the group instead, unless the leader has asked
// it to keep partitions until their next owner is ready.
func (m *Machine) followUp() {
	switch {
	case m.pendingLeave != nil && m.drainReported && !m.keepsPartitions():
		// The leader knew of the draining, so the announced moves cover all its
		// partitions. LeaveGroup starts the second round as a join would.
		m.becomeLeaving(*m.pendingLeave)
	case len(m.retained) > 0:
		// The other members are waiting, so the Revoke may delay the join only
		// briefly.
		m.becomeRevoking(followUpReason, m.now+m.revokeWait())
	default:
		m.becomeRevoking(announcedReason, m.now)
	}
}

const (
	// A member briefly delays its join so that a Revoke callback can finish,
	// even though other members are waiting. The delay is the callback's
	// expected duration plus shortRevoke. The member does not wait for a
	// callback that is expected to take more than longRevoke.
	shortRevoke = 10 * time.Millisecond
	longRevoke  = 100 * time.Millisecond

	// mixedGroupRevoke replaces shortRevoke and longRevoke if some member
	// ignores the leader's hand-over hints. An extra rebalance would then leave
	// the partition idle for a heartbeat interval.
	mixedGroupRevoke = time.Second

	slowSync     = 50 * time.Millisecond
	maxRoundCost = 2 * time.Second
)

// revokeWait returns how long a Revoke callback may delay a join while other
// members wait. If the callback ends in that time, the move needs no extra
// round. The estimate is based on the durations of the last Revoke callback and
// of recent commits.
func (m *Machine) revokeWait() time.Duration {
	long, wait := longRevoke, min(max(m.callbacks.revokeTook, m.commits.took), longRevoke)+shortRevoke
	if m.hintsIgnored() {
		long = min(mixedGroupRevoke, m.cfg.Rebalance/8)
		wait = long
	}

	// A callback that was too slow last time would probably outlast the wait,
	// which would hold up the group for nothing. Only members that take part in
	// hand-overs wait at all.
	if !m.cfg.handsOver() || m.callbacks.revokeTook > max(long, m.roundCost()) {
		return 0
	}
	return max(wait, m.roundCost())
}

// roundCost estimates how long an extra rebalance would keep a partition idle.
// Waiting that long for other members or for a commit is cheaper than the
// rebalance. A rebalance takes about four requests, so the estimate is four
// times the duration of the last SyncGroup. It is 0 if that SyncGroup was fast.
func (m *Machine) roundCost() time.Duration {
	if m.syncTook < slowSync {
		return 0
	}
	return min(4*m.syncTook, maxRoundCost, m.cfg.Rebalance/8)
}

// hintsIgnored reports whether some member seems to ignore hand-over hints.
// That is assumed if the leader announced no follow-up rebalance, or chose a
// long grace period.
func (m *Machine) hintsIgnored() bool { return m.next.since == 0 || m.next.grace >= mixedGroupRevoke }

// minHeartbeatDelay is the shortest time between heartbeats.
const minHeartbeatDelay = 30 * time.Millisecond

// heartbeatDelay returns the time until the next heartbeat. A member learns of
// a rebalance only from a heartbeat, so it sends more while it expects one at
// an unknown time. The delay is then 1% of the time waited so far, which bounds
// both the added pause and the number of requests. While it waits for a
// postponed move, the delay is 10%, because no partition is idle.
func (m *Machine) heartbeatDelay() time.Duration {
	switch {
	case m.next.since > 0 && m.next.at == 0:
		return min(max((m.now-m.next.since)/100, minHeartbeatDelay), m.heartbeatInterval())
	case m.preparation.since > 0:
		return min(max((m.now-m.preparation.since)/10, minPostponedDelay), m.heartbeatInterval())
	}
	return m.heartbeatInterval()
}

// beginLastHandOver drains the member before it leaves, so that the leader
// announces the next owners of its partitions.
func (m *Machine) beginLastHandOver() {
	if !m.draining {
		m.draining = true
		m.requestRejoin(lastHandOverReason)
	}
}

// mayHandOver reports whether the member is in the group and knows its
// coordinator.
func (m *Machine) mayHandOver() bool {
	return m.generation != strategy.NoGeneration && m.state != Rediscovering && m.state != Discovering
}

// advanceLastHandOver starts leaving once the hand-over before a shutdown is
// complete, impossible or out of time. m.pendingLeave holds the shutdown until
// then. A timeout is reported, as Unprepared too if the next owners were still
// preparing.
func (m *Machine) advanceLastHandOver() {
	if m.pendingLeave == nil {
		return
	}

	// There is nothing to wait for if no rebalance is due or announced, and the
	// leader has not asked the member to keep its partitions. Nor is there if
	// the member has no partitions left.
	nothingPending := m.state == Stable && m.rejoinReason == (Reason{}) && m.next.at == 0 && !m.keepsPartitions()
	late := m.now >= m.handOverBy
	if nothingPending || !m.mayHandOver() || late || len(m.announced) == len(m.lost) {
		m.out.HandOverLate, m.out.Unprepared = late, late && m.preparation.outgoing
		m.becomeLeaving(*m.pendingLeave)
	}
}
