package coordinator

import (
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// mayCommit returns the error code for a commit by this member and generation.
func (m *Machine) mayCommit(g *group, id, instance string, generation int32) wire.Code {
	if generation < 0 && g.state == Empty {
		return wire.None // the commit is from an admin tool or a consumer with manual assignment
	}

	_, code := g.find(id, instance)
	switch {
	case code != wire.None:
		return code
	case generation != g.generation:
		return wire.IllegalGeneration
	case g.state == Completing:
		return wire.RebalanceInProgress
	}
	return wire.None
}

func (m *Machine) commit(r *wire.Commit, code wire.Code) wire.CommitReply {
	switch {
	case code != wire.None:
	case m.groups[r.Group] == nil && r.Generation >= 0:
		code = wire.IllegalGeneration // Kafka's response for an unknown group
	default:
		g := m.lookup(r.Group)
		code = m.mayCommit(g, r.MemberID, r.InstanceID, r.Generation)
		if x, found := g.find(r.MemberID, r.InstanceID); code == wire.None && found == wire.None {
			m.touch(x)
		}
	}

	reply := wire.CommitReply{Codes: make([]wire.Code, len(r.Offsets))}
	for i, o := range r.Offsets {
		switch {
		case !m.exists(o.TopicPartition): // Kafka checks the partition before it checks the group
			reply.Codes[i] = wire.UnknownTopicOrPartition
		case code != wire.None:
			reply.Codes[i] = code
		default:
			m.group(r.Group).offsets[o.TopicPartition] = o
			m.out.Append = append(m.out.Append, OffsetRecord{Group: r.Group, Offset: o})
		}
	}
	return reply
}

func (m *Machine) exists(p strategy.TopicPartition) bool {
	return m.topics == nil || p.Partition < m.topics[p.Topic]
}

// forgetOffsets deletes the offsets of deleted partitions.
func (m *Machine) forgetOffsets() {
	if m.phase != Ready || m.topics == nil {
		return
	}

	for _, g := range m.sorted() {
		for _, o := range m.Committed(g.name) {
			if !m.exists(o.TopicPartition) {
				delete(g.offsets, o.TopicPartition)
				m.out.Append = append(m.out.Append, OffsetRecord{Group: g.name, Offset: o, Deleted: true})
			}
		}
	}
}

func (m *Machine) fetch(r *wire.Fetch, code wire.Code) wire.FetchReply {
	reply := wire.FetchReply{Code: code}
	if code != wire.None {
		return reply
	}

	g := m.lookup(r.Group)
	for _, p := range r.Partitions {
		if o, ok := g.offsets[p]; ok {
			reply.Offsets = append(reply.Offsets, o)
		}
	}
	return reply
}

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
