package membership

import (
	"errors"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// leaving is how the member is to end.
type leaving struct {
	reason   string
	farewell bool // a LeaveGroup is still to be answered
	said     bool // one was sent
	deadline Time // for all of it
	err      error
}

func (m *member) leaveAsked(in Leave) {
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
	m.out.Ended = &End{Err: m.leave.err, Left: m.leave.said}
}
