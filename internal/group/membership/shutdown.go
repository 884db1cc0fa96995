package membership

import (
	"errors"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// LeaveShare divides [Config.Leave]. The last part is kept for leaving the
// group, so the driver must end callbacks before it.
const LeaveShare = 6

// leaving is how the member is to end.
type leaving struct {
	reason   string
	farewell bool // a LeaveGroup is still to be answered
	said     bool // one was sent
	deadline Time // for all of it
	err      error

	hurried bool      // the last share of the time has begun
	code    wire.Code // why the group may still have the member
}

func (m *member) leaveAsked(in Leave) {
	m.linger.on = m.linger.on || in.Linger
	switch m.state {
	case Down:
		m.becomeEnded()
	case Leaving, Ended:
	default:
		l := leaving{reason: in.Reason, farewell: !in.Stay && (in.Farewell || m.draining || m.cfg.InstanceID == "")}
		hands := l.farewell && m.cfg.handsOver()
		switch {
		case in.Prompt || m.parting == nil && !hands:
			m.machine.becomeLeaving(l)
		case m.parting == nil:
			l.deadline = m.now + m.cfg.Leave
			m.parting, m.partBy = &l, m.now+m.cfg.Leave/3
			m.machine.beginParting()
		}
	}
}

// beginLeaving has all partitions revoked.
func (m *member) beginLeaving(l leaving) {
	m.state = Leaving
	l.deadline = m.now + m.cfg.Leave
	if m.parting != nil {
		l.deadline = m.parting.deadline
	}
	m.leave, m.parting, m.coming = l, nil, nil
	m.release()
	m.callOffPreparing()
	m.assign(nil)
}

// leaveBy is when the member stops waiting for commits.
func (m *member) leaveBy() Time { return m.leave.deadline - m.cfg.Leave/LeaveShare }

// hurry settles the commits that change nothing, even without a coordinator.
// When only the time for leaving is left, it fails the others and abandons the
// requests that the leave would wait for. It reports whether it did that now.
func (m *member) hurry() bool {
	m.due()
	if m.leave.hurried || m.now < m.leaveBy() || len(m.announced) > len(m.lost) {
		return false
	}
	m.leave.hurried, m.retryAt = true, 0
	m.settleAll(wire.RequestTimedOut)
	for _, f := range m.flights {
		if f != nil && f.lane != Any && !m.leave.said {
			m.closeLane(f.lane)
		}
	}
	return true
}

// leaveAnswered notes the last response to a request to leave.
func (m *member) leaveAnswered(code wire.Code) {
	switch code {
	case wire.UnknownMemberID, wire.FencedInstanceID, wire.FencedMemberEpoch, wire.GroupIDNotFound:
		code = wire.None // the member is not in the group
	}
	m.leave.code = code
}

// fail ends membership on an error that trying again does not mend.
func (m *member) fail(err error) {
	if code := wire.None; errors.As(err, &code) {
		m.lossCode = code
	}
	m.machine.lose()
	if m.state == Leaving {
		m.leave.err, m.leave.farewell = err, false
		return
	}
	m.machine.becomeLeaving(leaving{err: err})
}

// becomeEnded is done.
func (m *member) becomeEnded() {
	m.state = Ended
	for lane := range m.flights {
		if m.flights[lane] != nil {
			m.closeLane(m.flights[lane].lane)
		}
	}
	m.out.Ended = &End{Err: m.leave.err, Left: m.leave.said, LeaveCode: m.leave.code}
}
