package membership

import (
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/strategy"
)

// When a member of the consumer protocol joins a classic group, the broker
// converts the group and emulates the classic protocol for the other members.
// It responds to each JoinGroup at once, names no leader, and returns the
// member's own epoch as the generation. When the last member of the consumer
// protocol leaves, the broker downgrades the group to the classic protocol. The
// group's epoch then becomes its generation.

// converted reports whether the last JoinGroup response showed that the group
// now uses the consumer protocol.
func (m *Machine) converted() bool { return m.round != strategy.NoGeneration && m.leader == "" }

// keepsThroughDowngrade reports whether the member still owns its partitions
// even if the group is in a later generation. The member's epoch may have been
// behind when the group returned to the classic protocol. The next rebalance
// then waits for the member until the rebalance timeout.
func (m *Machine) keepsThroughDowngrade() bool {
	return m.converted() && m.now-m.rebalanceFrom < m.cfg.Rebalance
}

// maxEpochLag limits how many generation numbers a member tries after its group
// has returned to the classic protocol.
const maxEpochLag = 64

// followDowngrade handles ILLEGAL_GENERATION after the group has returned to
// the classic protocol, and reports whether it handled the error. A cooperative
// member rejoins with its partitions. An eager or leaving member must commit
// first. No response names the current generation, so that member tries the
// next higher number. m.round is the epoch in the last JoinGroup response.
func (m *Machine) followDowngrade() bool {
	reason := Reason{rejoin.GroupRebalances, "the group became classic again"}
	switch {
	case !m.keepsThroughDowngrade():
		return false
	case m.cfg.cooperative() && m.state != Leaving:
		m.becomeRevoking(reason, m.now)
	case m.generation < m.round || m.generation >= m.round+maxEpochLag:
		// The search starts only from an epoch whose assignment the member has,
		// and ends after maxEpochLag numbers. The partitions are then lost.
		return false
	default:
		// A heartbeat tests the number at once. Another ILLEGAL_GENERATION
		// leads back here.
		m.enterGeneration(m.generation + 1)
		m.heartbeatAt = m.now
		m.requestRejoin(reason)
	}
	return true
}

// drainsByBroker reports whether the member must drain by subscribing to no
// topics. In a converted group the broker assigns, and it ignores the draining
// flag in the user data. A member that shuts down just leaves.
func (m *Machine) drainsByBroker() bool { return m.draining && m.pendingLeave == nil && m.converted() }
