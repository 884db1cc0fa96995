package membership

import (
	"errors"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// beginLastHandOver starts the hand-over before shutdown by subscribing to no
// topics. The broker then chooses the next owners while this member is still in
// the group.
func (m *ConsumerMachine) beginLastHandOver() {
	m.draining = true
	m.setReason(lastHandOverReason)
}

// mayHandOver reports whether the member is in the group and may describe it.
func (m *ConsumerMachine) mayHandOver() bool { return m.state == Stable && m.mayDescribe() }

// advanceLastHandOver starts leaving the group once the hand-over has ended or
// is impossible.
func (m *ConsumerMachine) advanceLastHandOver() {
	if m.pendingLeave == nil {
		return
	}

	// The hand-over has ended once the broker has taken the partitions back, no
	// metadata refresh delays applying that, and none is retained for its next
	// owner. A member without partitions has nothing to hand over.
	done := m.unsubscribed() && m.metadataBy == 0 && len(m.retained) == 0 || len(m.announced) == len(m.lost)
	late := m.now >= m.handOverBy
	if done || late || !m.mayHandOver() {
		// readyIn is set once the next owners know of the move and can prepare.
		m.out.HandOverLate, m.out.Unprepared = late, late && m.move.readyIn > 0 && m.cfg.Prepares
		m.becomeLeaving(*m.pendingLeave)
	}
}

func (m *ConsumerMachine) becomeLeaving(l leaving) {
	m.beginLeaving(l)
	m.move, m.metadataBy = move{}, 0
}

// advanceLeaving leaves the group once all partitions are revoked and
// committed. After the deadline it waits only for callbacks. A static member
// that keeps its assignment must still send StaticLeaveEpoch, or the restarted
// instance could not join.
func (m *ConsumerMachine) advanceLeaving() {
	// At the deadline the remaining partitions are lost, as nothing more can be
	// committed. The member then stops trying to leave the group, as it does
	// once it is cut off from all brokers.
	late := m.now >= m.leave.deadline
	if late && m.generation != strategy.NoGeneration {
		m.lose()
	}
	late = late || m.leave.cutOff

	// Commits fail shortly before the deadline, to leave time for leaving.
	// Throttling must not use that time up.
	if m.endCommitWait() {
		m.throttledUntil = 0
	}

	// The member notifies the broker only if the broker may know it, even just
	// from an unanswered heartbeat (m.unacked). It does not after a fatal
	// response, such as a fenced instance id or a missing ACL, which the broker
	// would repeat.
	_, refused := errors.AsType[wire.Code](m.leave.err)
	notify := (m.leave.leaveGroup || m.cfg.InstanceID != "") && (m.inGroup || m.unacked) && !refused
	if notify && late {
		notify, m.leave.code = false, wire.RequestTimedOut
	}

	clean := len(m.announced) == len(m.lost) && len(m.commits.pending) == 0
	switch {
	case m.node < 0 && (notify || !clean) && !late:
		m.locate()
	case !clean || m.lingering():
		// Leaving would let the partitions move before their last commits. A
		// lingering member may still commit others; see linger.go. Heartbeats
		// keep the session alive, but one without an epoch would join.
		if m.generation != strategy.NoGeneration {
			m.maybeHeartbeat()
		}
	case notify:
		if m.maySendToGroup() {
			// A static member that keeps its assignment does not count as
			// having left.
			m.leave.requested = m.leave.leaveGroup
			m.sendLeave(m.leaveEpoch(m.leave.leaveGroup))
		}
	case len(m.announced) == 0:
		m.becomeEnded()
	}
}

// leaveEpoch returns the member epoch that requests leaving the group. A static
// member keeps its partitions unless forGood is set.
func (m *ConsumerMachine) leaveEpoch(forGood bool) int32 {
	if forGood || m.cfg.InstanceID == "" {
		return wire.LeaveEpoch
	}
	return wire.StaticLeaveEpoch
}

func (m *ConsumerMachine) sendLeave(epoch int32) {
	m.sendToGroup(wire.ConsumerHeartbeat{
		Group: m.cfg.Group, MemberID: m.memberID, InstanceID: m.cfg.InstanceID, Epoch: epoch,
	})
}

// markLeft records that the member has left the group, whatever the response's
// error code.
func (m *ConsumerMachine) markLeft() {
	m.inGroup = false
	m.unacked = false
	m.leaveFirst = 0
	m.generation = strategy.NoGeneration
	m.unreleased = nil
}
