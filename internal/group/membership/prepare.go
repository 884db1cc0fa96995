package membership

import (
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/strategy"
)

// preparation holds the member's state for moves that the leader has postponed
// until the new owners are prepared. A new owner reports that it is prepared by
// rejoining.
//
// Each assignment replaces since, outgoing and incoming. The other sets outlive
// it, because a move takes further rounds after its postponement ends. The
// consumer protocol uses only wanted and running.
type preparation struct {
	since    Time // when the leader postponed moves; 0 if no move is postponed
	outgoing bool // a postponed move takes a partition from this member
	incoming set  // partitions of postponed moves to this member

	wanted   set // partitions to prepare; kept until assigned or cancelled
	running  set // partitions that the event loop was last asked to prepare
	done     set // partitions that are prepared, or cannot be prepared
	reported set // partitions that the last join reported as prepared
}

const (
	// preparedGather is how long a member waits for its other preparations
	// after one has finished. One rebalance can then cover them all.
	preparedGather = time.Second
	// minPostponedDelay is the shortest time between heartbeats while a move
	// waits. No partition is idle then, so a shorter time would only add
	// requests.
	minPostponedDelay = time.Second
)

// followPostponed applies the leader's list of postponed moves, which is nil if
// there are none. The caller must update m.coming and m.assigned first.
func (m *Machine) followPostponed(hint *protocol.Postponed) {
	p := &m.preparation
	p.since = 0
	p.outgoing = false
	p.incoming = nil
	if hint != nil {
		p.since = max(m.now, 1)
		p.outgoing = hint.Outgoing
		p.incoming = newSet(hint.Incoming).minus(m.assigned)

		// A new owner may start a rebalance at any time, which this member must
		// notice soon.
		m.heartbeatAt = min(m.heartbeatAt, m.now+m.heartbeatDelay())
	}

	// A preparation stays valid while its partition is on the way: postponed,
	// being handed over (m.coming), or waiting for its Assign callback
	// (assigned, but not in m.announced). A new one needs [Config.Prepares],
	// and a partition that the member knows as subscribed.
	expected := p.incoming.plus(m.coming).plus(m.assigned.minus(m.announced))
	possible := p.incoming.filter(func(tp strategy.TopicPartition) bool { return m.cfg.Prepares && m.mayCome(tp) })
	p.wanted = p.wanted.and(expected).plus(possible)

	// A partition that the member will not prepare counts as done, or the
	// leader would wait for it in vain.
	p.done = p.done.and(expected).plus(p.incoming.minus(p.wanted))
	m.reportPrepared()
}

// handlePrepared applies a [Prepared] input, unless that preparation has been
// cancelled since.
func (m *Machine) handlePrepared(in Prepared) {
	if p := &m.preparation; p.running.has(in.Partition) {
		p.done = p.done.plus(set{in.Partition})
		m.reportPrepared()
	}
}

// reportPrepared requests a rebalance if the leader does not yet know of a
// finished preparation.
func (m *Machine) reportPrepared() {
	p := &m.preparation
	if len(p.incoming.and(p.done).minus(p.reported)) == 0 {
		return
	}

	// The usual delay lets one rebalance cover other changes too.
	wait := m.cfg.Gather

	// Other preparations are still running, and may finish in time for the same
	// rebalance.
	if len(p.incoming.minus(p.done)) > 0 {
		wait = preparedGather
	}
	m.gatherFor(Reason{rejoin.Preparing, "partitions were prepared"}, wait)
}

// endPreparing drops the preparation state of partitions whose Assign callback
// is starting.
func (m *member) endPreparing(added set) {
	p := &m.preparation
	p.wanted, p.done = p.wanted.minus(added), p.done.minus(added)
}

// cancelPreparing forgets all postponed moves.
func (m *member) cancelPreparing() { m.preparation = preparation{running: m.preparation.running} }

// emitPrepare sets Output.Prepare if the list has changed. A partition is left
// out until its Revoke or Lost has returned.
func (m *member) emitPrepare() {
	p := &m.preparation
	if list := p.wanted.minus(m.announced); !slices.Equal(list, p.running) {
		p.running = list
		m.out.Prepare = new([]strategy.TopicPartition(list))
	}
}

// describePreparation returns the preparation state for a join. The room
// argument limits the size of its partition lists, in bytes.
func (m *Machine) describePreparation(room int) protocol.Preparation {
	p := &m.preparation
	return protocol.Preparation{
		Known: m.cfg.handsOver(), Enabled: m.cfg.Prepares,
		Running: protocol.Fit(p.wanted.minus(p.done).lists(), room/2), Done: protocol.Fit(p.done.lists(), room/2),
	}
}
