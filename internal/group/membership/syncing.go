package membership

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// synced is given the assignment, or told why there is none.
func (m *Machine) synced(f *inFlightRequest, r wire.SyncReply) {
	m.completing = false
	if m.state == Leaving && m.syncedLate(f, r.Code) {
		return
	}
	switch {
	case r.Code == wire.None:
	case r.Code == wire.RebalanceInProgress:
		m.contact = max(m.contact, f.sent)
		m.bounce()
		m.becomeRevoking(Reason{Interrupted, "another rebalance began"}, m.now)
		return
	case r.Code == wire.IllegalGeneration:
		// The group went on, or its coordinator has forgotten the round. If it knows the member, it knows the claims too: what the member
		// has applied is still its own.
		m.retry()
		m.becomeRevoking(Reason{Interrupted, "the round is over"}, m.now)
		return
	case r.Code.Kind() == wire.Passing:
		m.retry()
		m.becomeRevoking(Reason{Interrupted, "the round was interrupted"}, m.now)
		return
	default:
		m.trouble(r.Code, "sync refused")
		return
	}
	a, err := protocol.DecodeAssignment(r.Assignment)
	if err != nil {
		err = fmt.Errorf("group %s, generation %d: decoding the leader's assignment failed: %w", m.cfg.Group,
			m.round, err)
		m.enter(m.round)
		m.becomeLeaving(leaving{farewell: m.cfg.InstanceID == "", reason: "bad assignment", err: err})
		return
	}
	m.syncTook = m.now - m.joinedAt
	given := newSet(a.Partitions)
	if m.cfg.InstanceID != "" && m.generation == strategy.NoGeneration {
		m.compareWithFormer(given, &a, r.Assignment)
	}
	m.apply(given, a.UserData)
	// How long the answer was under way, and how long the sync had waited, is not known: when it took long, a heartbeat tells whether the
	// assignment still holds.
	m.contact, m.calm = m.now, f.sent
	if m.now-f.sent > m.cfg.Heartbeat {
		m.heartbeatAt = m.now
	}
}

// enter makes a generation the one to claim and commit with.
func (m *Machine) enter(generation int32) {
	if m.generation != generation {
		m.confirmAt = m.now                  // commits of the one before are refused by now
		m.commitAt, m.commitTries = m.now, 0 // and what was refused for that need not wait
	}
	m.generation = generation
}

// apply takes over an assignment. What the member claimed and is not given goes, and then the group needs another round to hand it on.
func (m *Machine) apply(given set, userData []byte) {
	last := m.generation
	m.enter(m.round)
	if m.state != Leaving {
		m.out.Assigned = &Assigned{Generation: m.round, Protocol: m.protocol, Leader: m.leader, Partitions: given, UserData: userData}
		m.awaitUserData()
	}
	if m.missed {
		m.lossCode = wire.IllegalGeneration
		m.loseSome(m.announced.minus(given), last)
	}
	m.missed = false
	if m.state == Leaving {
		return // all it wanted was a generation to commit with
	}
	m.previous, m.applied = given, appliedRound{m.round, m.plan}
	m.follow(given, userData)
}

// compareWithFormer asks for another round if the group takes a static member for what it was before it was restarted.
func (m *Machine) compareWithFormer(given set, a *protocol.Assignment, encoded []byte) {
	if slices.ContainsFunc(given, func(p strategy.TopicPartition) bool { return !m.subscribes(p.Topic) }) {
		m.want(Reason{Subscribed, "the former self subscribed to more"})
	}
	if m.again == (Reason{}) && m.mayHaveChanged(a, encoded) {
		m.want(Reason{SaysOther, "the group knows the member as it was before it was restarted"})
	}
}

// mayHaveChanged reports whether an assignment may be for a member that differs
// from this one. See [protocol.Conversion] for those without a checksum.
func (m *Machine) mayHaveChanged(a *protocol.Assignment, encoded []byte) bool {
	if slices.ContainsFunc(m.cfg.Offers, func(o Offer) bool { return o.Raw && o.Name == m.protocol }) {
		return false // no leader confirms anything
	}
	if len(a.UserData) > 0 {
		u, _, err := protocol.DecodeUserData(a.UserData)
		return err == nil && (u.Heard != 0 && u.Heard != protocol.Checksum(m.topics, m.cfg.Rack, m.described()) ||
			u.Conversion != 0 && u.Conversion != cmp.Or(m.cfg.Conversion, protocol.ConversionUnstated))
	}
	if a.Version != protocol.Newest {
		return false // the leader is another client, which confirms nothing
	}
	self := &strategy.Member{Labels: m.cfg.Labels, Capacity: m.cfg.Capacity, Draining: m.draining}
	return a.UserData != nil || m.cfg.OwnAssignors || !protocol.Plain(self) || !m.cfg.Conversion.DropsChecksum(self) ||
		!slices.Equal(protocol.ListedTopics(encoded), m.topics)
}
