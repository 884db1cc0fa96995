package coordinator

import "github.com/assignkit/assignkit/internal/group/wire"

// CheckTransactional returns the error code for a member's offsets in a
// transaction. Kafka accepts them between JoinGroup and SyncGroup too.
func (m *Machine) CheckTransactional(r *wire.Commit) wire.Code {
	code := m.mayCommit(m.lookup(r.Group), r.MemberID, r.InstanceID, r.Generation)
	if code == wire.RebalanceInProgress {
		return wire.None
	}
	return code
}

// CompleteTransactional stores an offset whose transaction has committed. It
// appends no record, so the offset does not outlive a change of coordinator.
func (m *Machine) CompleteTransactional(group string, o wire.Offset) {
	m.group(group).offsets[o.TopicPartition] = o
}
