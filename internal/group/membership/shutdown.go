package membership

import (
	"errors"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// LeaveShare sets the fraction (1/LeaveShare) of the shutdown timeout that is
// reserved for leaving the group. The event loop must end callbacks before this
// last part of [Config.Leave] begins.
const LeaveShare = 6

// leaving is the state of a shutdown.
type leaving struct {
	reason     string
	leaveGroup bool // LeaveGroup is required and has no final response yet
	requested  bool // LeaveGroup was sent
	deadline   Time // deadline for the whole shutdown
	err        error

	handedOver bool // a hand-over was under way before
	cutOff     bool // see [CutOff]

	commitWaitOver bool      // the member has stopped waiting for commits, and has failed them
	code           wire.Code // the error of a failed attempt to leave
}

// handleLeaveInput begins the shutdown, with a hand-over first if possible. A
// repeated input never extends the deadline, but [Leave.Prompt] ends a
// hand-over that is under way.
func (m *member) handleLeaveInput(in Leave) {
	m.linger.on = m.linger.on || in.Linger
	switch m.state {
	case Down:
		m.becomeEnded()
	case Leaving, Ended:
	default:
		// A static member keeps its place for its restart, unless it is
		// draining or the input says to leave.
		l := leaving{reason: in.Reason,
			leaveGroup: !in.Stay && (in.AlwaysLeave || m.draining || m.cfg.InstanceID == "")}
		// A member that does not leave the group keeps its assignment, so it
		// has nothing to hand over.
		handsOver := l.leaveGroup && m.cfg.handsOver()
		switch {
		case in.Prompt || m.pendingLeave == nil && !handsOver:
			// Report a skipped hand-over only if one could have taken place.
			owns := len(m.announced) > len(m.lost)
			m.out.HandOverSkipped = handsOver && owns && m.hasPeers && m.machine.mayHandOver()
			m.machine.becomeLeaving(l)
		case m.pendingLeave == nil:
			// The hand-over gets a third of the time, which leaves the rest for
			// callbacks, commits and leaving the group.
			l.deadline = m.now + m.cfg.Leave
			m.pendingLeave, m.handOverBy = &l, m.now+m.cfg.Leave/3
			m.machine.beginLastHandOver()
		}
	}
}

// leaveAfterError shuts the member down without a hand-over. As in an ordinary
// shutdown, a static member keeps its place in the group for its restart.
func (m *member) leaveAfterError(reason string, err error) {
	m.machine.becomeLeaving(leaving{leaveGroup: m.cfg.InstanceID == "", reason: reason, err: err})
}

// beginLeaving enters state Leaving and starts revoking all partitions.
func (m *member) beginLeaving(l leaving) {
	m.state = Leaving
	l.deadline = m.now + m.cfg.Leave

	// The hand-over counts towards the shutdown timeout. One that ends at the
	// instant at which it began was never under way.
	if m.pendingLeave != nil {
		l.handedOver = l.deadline > m.pendingLeave.deadline
		l.deadline = m.pendingLeave.deadline
	}

	// Without assigned or retained partitions, all become due for Revoke. None
	// will arrive any more, so prefetching and preparation end.
	m.leave = l
	m.pendingLeave = nil
	m.coming = nil
	m.release()
	m.cancelPreparing()
	m.assign(nil)
}

// leaveBy is when the member stops waiting for commits.
func (m *member) leaveBy() Time { return m.leave.deadline - m.cfg.Leave/LeaveShare }

// endCommitWait keeps commits from using up the time for leaving the group. It
// completes those whose offsets are already stored, which needs no coordinator.
// Once m.leaveBy has passed and revocation is complete, it fails the remaining
// commits. It then also abandons the requests that would delay leaving, and
// returns true. That happens only once.
func (m *member) endCommitWait() bool {
	// due completes the stored offsets as a side effect.
	if m.commits.mayBeStored {
		m.due()
	}

	// No broker can be reached, so waiting would not help.
	if m.leave.cutOff {
		m.failAllCommits(wire.RequestTimedOut)
	}

	if m.leave.commitWaitOver || m.now < m.leaveBy() || len(m.announced) > len(m.lost) {
		return false
	}

	m.leave.commitWaitOver, m.retryAt = true, 0
	m.failAllCommits(wire.RequestTimedOut)

	// The request to leave needs a free connection, and may need the
	// coordinator lookup. Once it has been sent, it must not be abandoned.
	for _, f := range m.inFlight {
		if f != nil && f.lane != Any && !m.leave.requested {
			m.closeLane(f.lane)
		}
	}
	return true
}

// cutOff applies a [CutOff] input.
func (m *member) cutOff() {
	if m.state == Leaving && m.leave.handedOver && !m.leave.cutOff {
		m.leave.cutOff = true
		m.out.CutOff = true
	}
}

// recordLeaveCode notes the last response to a request to leave.
func (m *member) recordLeaveCode(code wire.Code) {
	switch code {
	case wire.UnknownMemberID, wire.FencedInstanceID, wire.FencedMemberEpoch, wire.GroupIDNotFound:
		code = wire.None // the member is not in the group
	}
	m.leave.code = code
}

// fail ends the membership after a fatal error. The member can no longer
// commit, so its partitions are lost and not revoked. It sends no LeaveGroup.
func (m *member) fail(err error) {
	if code := wire.None; errors.As(err, &code) {
		m.callbacks.lossCode = code
	}

	m.machine.lose()

	// A shutdown that is under way keeps its deadline.
	if m.state == Leaving {
		m.leave.err, m.leave.leaveGroup = err, false
		return
	}
	m.machine.becomeLeaving(leaving{err: err})
}

// abandon applies an [Abandon] input.
func (m *member) abandon(err error) {
	m.fail(err)
	m.leave.deadline = m.now // wait only for callbacks
}

// becomeEnded abandons all requests and reports the end of the shutdown.
func (m *member) becomeEnded() {
	m.state = Ended
	for slot := range m.inFlight {
		if m.inFlight[slot] != nil {
			m.closeLane(m.inFlight[slot].lane)
		}
	}
	m.out.Ended = &End{Err: m.leave.err, Left: m.leave.requested, LeaveCode: m.leave.code}
}
