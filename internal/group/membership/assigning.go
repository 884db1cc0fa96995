package membership

import (
	"reflect"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// An assignedTopic is a topic's metadata as the leader used it to compute the
// assignment.
type assignedTopic struct {
	TopicCount
	seen bool // the topic has appeared in Metadata, so its absence means deletion
}

// compute asks the assignor for the new generation's assignment.
func (m *Machine) compute(r *wire.JoinReply) {
	m.assignedTopics = nil
	c := Compute{Generation: r.Generation, Protocol: r.Protocol, Leader: r.MemberID, Members: r.Members}
	c.Reissue = m.led.Reissue
	if c.Generation <= m.led.Generation && !reflect.DeepEqual(c, m.led) {
		c.Reissue++
	}

	m.led = c
	m.out.Compute = &c
	if m.state != Leaving {
		m.becomeAssigning()
	}
}

// handleComputed sends the leader's assignment in a SyncGroup.
func (m *Machine) handleComputed(in Computed) {
	if !m.completing || m.awaitsRound() || in.Generation != m.round || in.Reissue != m.led.Reissue {
		return // the result belongs to an earlier rebalance
	}

	if in.Err != nil {
		// The group accepts no commits until it has an assignment, which this
		// leader cannot supply. So the partitions are lost, not revoked.
		m.assignorFailed = true
		m.lose()
		if m.state != Leaving {
			m.leaveAfterError("the assignor failed", in.Err)
		}
		return
	}

	m.assignedTopics = []assignedTopic{} // a non-nil m.assignedTopics marks this member as the leader
	for _, t := range sortedCounts(in.Topics) {
		m.assignedTopics = append(m.assignedTopics, assignedTopic{TopicCount: t})
	}
	m.checkTopics()
	if in.Withheld {
		m.followUpBy = m.now + m.cfg.Rebalance
	}

	m.inFlight[slotGroup] = nil // abandon any heartbeat in flight, which SyncGroup makes redundant
	m.sendSync(wire.Sync{Assignments: in.Assignments})
}

func (m *Machine) sendSync(s wire.Sync) {
	s.Group = m.cfg.Group
	s.MemberID = m.memberID
	s.InstanceID = m.cfg.InstanceID
	s.Generation = m.round
	s.Protocol = m.protocol

	m.send(slotGroup, Group, m.round, m.cfg.Rebalance+roundSlack, s)
	if m.state != Leaving {
		m.becomeSyncing()
	}
}
