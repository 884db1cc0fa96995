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

// followAssignment applies an assignment and the hand-over hints in its user
// data.
func (m *Machine) followAssignment(given set, userData []byte) {
	outgoing := m.claimed.minus(given)
	m.becomeStable()

	interval := m.heartbeatInterval()
	m.heartbeatAt = m.now + interval/2 + m.cfg.randomPart(interval/2, m.requests)
	if m.cfg.Steady {
		m.heartbeatAt = m.now + interval
	}

	hint := m.announcement(userData)
	m.coming = newSet(hint.Coming).minus(given).minus(m.announced).filter(m.mayCome)
	retainable := m.retainable(outgoing)
	m.assign(given)
	if hint.FollowUp != nil {
		m.schedule(hint.FollowUp)
	}

	m.followPostponed(hint.Postponed)
	m.followRole(hint.Succession)
	m.followTrial(outgoing)

	if len(outgoing) == 0 {
		return
	}
	m.retained = retainable
	switch {
	case len(m.retained) > 0 && m.next.at > 0:
		m.next.at += max(m.next.grace, m.roundCost())
	case len(m.retained) > 0 && m.next.since > 0:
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
	m.heartbeatAt = m.now + m.heartbeatDelay()
}

// followUp joins the follow-up rebalance that the leader announced. A member
// that is shutting down leaves the group instead.
func (m *Machine) followUp() {
	switch {
	case m.pendingLeave != nil && m.drainReported && !m.keepsPartitions():
		m.becomeLeaving(*m.pendingLeave)
	case len(m.retained) > 0:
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
// members wait. The result is based on the durations of the last Revoke
// callback and of recent commits.
func (m *Machine) revokeWait() time.Duration {
	long, wait := longRevoke, min(max(m.callbacks.revokeTook, m.commits.took), longRevoke)+shortRevoke
	if m.hintsIgnored() {
		long = min(mixedGroupRevoke, m.cfg.Rebalance/8)
		wait = long
	}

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

// heartbeatDelay returns the time until the next heartbeat. While the member
// expects a rebalance at an unknown time, the delay is 1% of the time waited so
// far. While it waits for a postponed move, the delay is 10%, because no
// partition is idle.
func (m *Machine) heartbeatDelay() time.Duration {
	switch {
	case m.next.since > 0 && m.next.at == 0:
		return min(max((m.now-m.next.since)/100, minHeartbeatDelay), m.heartbeatInterval())
	case m.preparation.since > 0:
		return min(max((m.now-m.preparation.since)/10, minPostponedDelay), m.heartbeatInterval())
	}
	return m.heartbeatInterval()
}

// beginLastHandOver drains the member before it leaves.
func (m *Machine) beginLastHandOver() {
	if !m.draining {
		m.draining = true
		m.requestRejoin(lastHandOverReason)
	}
}

func (m *Machine) mayHandOver() bool {
	return m.generation != strategy.NoGeneration && m.state != Rediscovering && m.state != Discovering
}

// advanceLastHandOver starts leaving once the hand-over is complete, impossible
// or out of time.
func (m *Machine) advanceLastHandOver() {
	if m.pendingLeave == nil {
		return
	}

	nothingPending := m.state == Stable && m.rejoinReason == (Reason{}) && m.next.at == 0 && !m.keepsPartitions()
	late := m.now >= m.handOverBy
	if nothingPending || !m.mayHandOver() || late || len(m.announced) == len(m.lost) {
		m.out.HandOverLate, m.out.Unprepared = late, late && m.preparation.outgoing
		m.becomeLeaving(*m.pendingLeave)
	}
}
