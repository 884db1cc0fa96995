package membership

import (
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// preparation is the member's part in moves that the leader has postponed until
// their new owners are prepared. A member reports that by joining again.
type preparation struct {
	since    Time // when the leader postponed moves; 0 if none waits
	outgoing bool // one of them is away from this member
	incoming set  // those to this member

	wanted   set // to be prepared; they stay until they are assigned or called off
	running  set // as last put out
	done     set // prepared, or impossible to prepare
	reported set // done as of the last join
}

const (
	// preparedGather is how long a prepared partition waits for the member's
	// other preparations, so that they do not each cause a rebalance.
	preparedGather = time.Second
	// preparedPulse is the shortest time between heartbeats while a move waits.
	preparedPulse = 100 * time.Millisecond
)

// followPostponed applies the hint that came with an assignment. It needs
// m.coming and m.assigned up to date.
func (m *Machine) followPostponed(hint *protocol.Postponed) {
	p := &m.preparation
	p.since, p.outgoing, p.incoming = 0, false, nil
	if hint != nil {
		p.since, p.outgoing, p.incoming = max(m.now, 1), hint.Outgoing, newSet(hint.Incoming).minus(m.assigned)
		m.heartbeatAt = min(m.heartbeatAt, m.now+m.pulse())
	}
	expected := p.incoming.plus(m.coming).plus(m.assigned.minus(m.announced))
	possible := p.incoming.filter(func(tp strategy.TopicPartition) bool { return m.cfg.Prepares && m.mayCome(tp) })
	p.wanted = p.wanted.and(expected).plus(possible)
	p.done = p.done.and(expected).plus(p.incoming.minus(p.wanted))
	m.reportPrepared()
}

func (m *Machine) prepared(in Prepared) {
	if p := &m.preparation; p.running.has(in.Partition) {
		p.done = p.done.plus(set{in.Partition})
		m.reportPrepared()
	}
}

// reportPrepared asks for a rebalance if the leader waits for what is done.
func (m *Machine) reportPrepared() {
	p := &m.preparation
	if len(p.incoming.and(p.done).minus(p.reported)) == 0 {
		return
	}
	wait := m.cfg.Gather
	if len(p.incoming.minus(p.done)) > 0 {
		wait = preparedGather
	}
	m.gatherFor(Reason{Preparing, "partitions were prepared"}, wait)
}

// endPreparing forgets partitions that an Assign callback takes over.
func (m *member) endPreparing(added set) {
	p := &m.preparation
	p.wanted, p.done = p.wanted.minus(added), p.done.minus(added)
}

// callOffPreparing forgets all postponed moves.
func (m *member) callOffPreparing() { m.preparation = preparation{running: m.preparation.running} }

// putOutPreparing says what to prepare, if that has changed. A partition waits
// while its Revoke or Lost callback is still to end.
func (m *member) putOutPreparing() {
	p := &m.preparation
	if list := p.wanted.minus(m.announced); !slices.Equal(list, p.running) {
		p.running = list
		m.out.Prepare = new([]strategy.TopicPartition(list))
	}
}

// describePreparation returns what a join says, in at most room bytes of lists.
func (m *Machine) describePreparation(room int) protocol.Preparation {
	p := &m.preparation
	return protocol.Preparation{
		Known: m.cfg.handsOver(), Enabled: m.cfg.Prepares,
		Running: protocol.Fit(p.wanted.minus(p.done).lists(), room/2), Done: protocol.Fit(p.done.lists(), room/2),
	}
}
