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

// compute asks the event loop to run the assignor for the new generation. A
// leaving leader does so too, because the group accepts its last commits only
// once it has an assignment.
func (m *Machine) compute(r *wire.JoinReply) {
	m.assignedTopics = nil
	c := Compute{Generation: r.Generation, Protocol: r.Protocol, Leader: r.MemberID, Members: r.Members}

	// A coordinator that takes over during a round uses its generation again,
	// perhaps with other members. Reissue keeps the late result of the first
	// round from being sent for the second.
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
	// Drop the result if its round was abandoned or replaced, or if SyncGroup
	// has been sent already.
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

	// The leader watches the topics that it has assigned. They may have changed
	// while the assignor ran.
	m.assignedTopics = []assignedTopic{} // a non-nil m.assignedTopics marks this member as the leader
	for _, t := range sortedCounts(in.Topics) {
		m.assignedTopics = append(m.assignedTopics, assignedTopic{TopicCount: t})
	}
	m.checkTopics()

	// The owners of withheld partitions start the follow-up rebalance. If they
	// do not, the leader starts it at this time.
	if in.Withheld {
		m.followUpBy = m.now + m.cfg.Rebalance
	}

	m.inFlight[slotGroup] = nil // abandon any heartbeat in flight, which SyncGroup makes redundant
	m.sendSync(wire.Sync{Assignments: in.Assignments})
}

// sendSync sends SyncGroup for the current round. The coordinator holds the
// response until the leader has synced, which may take the rebalance timeout. A
// leaving member syncs only to commit, and stays in its state.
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
