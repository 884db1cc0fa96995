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
	return m.converted() && m.now-m.calm < m.cfg.Rebalance
}

// drainsByBroker reports whether the member must subscribe to nothing, as the
// broker does not read that it is draining. A member that shuts down just leaves.
func (m *Machine) drainsByBroker() bool { return m.draining && m.parting == nil && m.converted() }
