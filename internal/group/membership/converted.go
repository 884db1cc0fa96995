package membership

import "github.com/assignkit/assignkit/strategy"

// When a member of the consumer protocol joins a classic group, the broker
// converts the group. It then translates for the classic members: it answers
// each join at once, names no leader, and gives the member's own epoch as the
// generation. When the last such member leaves, the broker downgrades the group
// to a classic one, whose generation is the group's epoch.

// converted reports whether the last join response came from a converted group.
func (m *Machine) converted() bool { return m.round != strategy.NoGeneration && m.leader == "" }

// keepsThroughDowngrade reports whether the member still owns its partitions if
// the group is in a later generation. Its epoch may have lagged at a downgrade,
// and the rebalance after that waits for it until the rebalance timeout.
func (m *Machine) keepsThroughDowngrade() bool {
	return m.converted() && m.now-m.rebalanceFrom < m.cfg.Rebalance
}

// maxEpochLag bounds the search for a downgraded group's generation.
const maxEpochLag = 64

// followDowngrade handles ILLEGAL_GENERATION after a downgrade, and reports whether
// it has. A cooperative member joins with its partitions. Any other must commit
// first, and no response names the generation, so it tries the next one.
func (m *Machine) followDowngrade() bool {
	reason := Reason{GroupRebalances, "the group became classic again"}
	switch {
	case !m.keepsThroughDowngrade():
		return false
	case m.cfg.cooperative() && m.state != Leaving:
		m.becomeRevoking(reason, m.now)
	case m.generation < m.round || m.generation >= m.round+maxEpochLag:
		return false
	default:
		m.enter(m.generation + 1)
		m.heartbeatAt = m.now
		m.requestRejoin(reason)
	}
	return true
}

// drainsByBroker reports whether the member must subscribe to nothing, as the
// broker does not read that it is draining. A member that shuts down just leaves.
func (m *Machine) drainsByBroker() bool { return m.draining && m.parting == nil && m.converted() }
