package membership

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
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
	// perhaps with other members. m.led is the last round that this member led.
	// Reissue keeps its late result from being sent for the new one.
	c.Reissue = m.led.Reissue
	if c.Generation <= m.led.Generation && !reflect.DeepEqual(c, m.led) {
		c.Reissue++
	}

	m.led = c
	m.out.Compute = &c
	if m.state != Leaving {
		m.state = Assigning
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

	// A withheld partition stays unassigned until its owner has revoked it.
	// That owner starts the follow-up rebalance. If it does not, the leader
	// starts it at this time.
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
		m.state = Syncing
	}
}

// handleSync applies a SyncGroup response.
func (m *Machine) handleSync(request *inFlightRequest, reply wire.SyncReply) {
	m.completing = false

	// A leaving member must not join again, as the cases below would.
	if m.state == Leaving && m.handleLeavingSync(request, reply.Code) {
		return
	}

	switch {
	case reply.Code == wire.None:
	case reply.Code == wire.RebalanceInProgress:
		// Another rebalance has begun, so the member joins again. The session
		// does not expire while a sync waits. That wait is long if the leader
		// has died.
		m.contact = m.now
		m.countQuickRejoin()
		m.becomeRevoking(interruptedReason, m.now)
		return
	case reply.Code == wire.IllegalGeneration, reply.Code.Kind() == wire.Transient, m.toleratesDenial(reply.Code):
		// The round has failed for this member, which joins again. After
		// ILLEGAL_GENERATION, the group is in a later generation, or the
		// coordinator has lost this rebalance's state. The coordinator still
		// knows the member, so the member keeps its partitions.
		m.retry()
		m.becomeRevoking(interruptedReason, m.now)
		return
	default:
		m.handleError(reply.Code, "sync refused")
		return
	}

	assignment, err := protocol.DecodeAssignment(reply.Assignment)
	if err != nil {
		err = fmt.Errorf("group %s, generation %d: decoding the leader's assignment failed: %w", m.cfg.Group,
			m.round, err)
		// The last commits need the group's new generation.
		m.enterGeneration(m.round)
		m.leaveAfterError("bad assignment", err)
		return
	}

	m.syncTook = m.now - m.joinedAt
	given := newSet(assignment.Partitions)

	// The coordinator may give a restarted static member its old assignment,
	// without a rebalance.
	if m.cfg.InstanceID != "" && m.generation == strategy.NoGeneration {
		m.checkOldAssignment(given, &assignment, reply.Assignment)
	}

	// A static leader that joined without a member id may have replaced its
	// previous instance. If that one's assignment stays, partitions that were
	// added since have no owner.
	if m.mayHaveReplaced && mayBeIgnored(request.body.(wire.Sync), reply) {
		m.requestRejoin(leaderRestarted)
	}
	m.apply(given, assignment.UserData)

	// The session counts from this response. The next rebalance may have begun
	// at any time since the request, so a slow response may already be stale. A
	// heartbeat checks that at once.
	m.contact = m.now
	m.rebalanceFrom = request.sent
	if m.now-request.sent > m.heartbeatInterval() {
		m.heartbeatAt = m.now
	}
}

// mayBeIgnored reports whether the coordinator may have kept an earlier
// assignment in place of the one that was sent. Redpanda does that after a
// static leader's restart. A leader gets back only its own part, so it can rule
// this out only if it is alone.
func mayBeIgnored(sent wire.Sync, r wire.SyncReply) bool {
	if len(sent.Assignments) == 1 {
		return !slices.Equal(sent.Assignments[0].Assignment, r.Assignment)
	}
	return len(sent.Assignments) > 1
}

// enterGeneration sets the generation that the member uses in subscriptions and
// commits.
func (m *Machine) enterGeneration(generation int32) {
	if m.generation != generation {
		m.commits.repairAt = m.now                   // the broker now rejects unanswered older commits
		m.commits.sendAt, m.commits.tries = m.now, 0 // retry rejected commits at once
	}
	m.generation = generation
}

// apply installs an assignment. Owned partitions that it omits are revoked, or
// lost if the member missed a generation.
func (m *Machine) apply(given set, userData []byte) {
	last := m.generation
	m.enterGeneration(m.round)

	if m.state != Leaving {
		// An assignment inherited from the previous instance needs the event
		// loop's check only if no rebalance is about to replace it.
		m.out.Assigned = &Assigned{
			Generation: m.round, Protocol: m.protocol, Leader: m.leader, Partitions: given, UserData: userData,
			Topics: m.joinedWith, Inherited: m.inherits && m.rejoinReason == (Reason{}),
		}

		// The user data for the next join may depend on this assignment.
		m.awaitUserData()
	}

	// After a missed generation, the omitted partitions may have had other
	// owners already. A Revoke would commit over their offsets.
	if m.missed {
		m.callbacks.lossCode = wire.IllegalGeneration
		m.loseSome(m.announced.minus(given), last)
	}
	m.missed = false

	if m.state == Leaving {
		return // a leaving member needs only the generation, to commit
	}

	// The [Rejoin] inputs before this round's join are now served, so later
	// joins stop reporting them to the leader.
	m.previous, m.applied = given, appliedRound{m.round, m.assignedTopics}
	m.rejoins.served = m.rejoins.sent
	m.followAssignment(given, userData)
}

// checkOldAssignment requests a rebalance if a restarted static member got an
// assignment computed from its old metadata. The coordinator starts none, so
// the new topics, labels or capacity would never take effect.
func (m *Machine) checkOldAssignment(given set, a *protocol.Assignment, encoded []byte) {
	if slices.ContainsFunc(given, func(p strategy.TopicPartition) bool { return !m.subscribes(p.Topic) }) {
		m.requestRejoin(Reason{rejoin.Subscribed, "the former self subscribed to more"})
	}
	if m.rejoinReason == (Reason{}) && m.mayHaveChanged(a, encoded) {
		m.requestRejoin(Reason{rejoin.MemberChanged, "the group knows the member as it was before it was restarted"})
	}
}

// mayHaveChanged reports whether a restarted static member's assignment may
// have been computed from other metadata than the member has now. The leader
// normally echoes a checksum of the metadata in the assignment. Without one,
// the member goes by what else the assignment shows.
func (m *Machine) mayHaveChanged(a *protocol.Assignment, encoded []byte) bool {
	if slices.ContainsFunc(m.cfg.Offers, func(o Offer) bool { return o.Raw && o.Name == m.protocol }) {
		return false // raw user data carries no checksum
	}

	u, _, err := protocol.DecodeUserData(a.UserData)
	if (err != nil || u.Checksum == 0) && m.cfg.OwnAssignors && (len(m.cfg.Labels) > 0 || m.cfg.Capacity > 1) {
		return true // a leader that runs Sarama may use labels and capacities, yet send no checksum
	}

	// A value of 0 means that the leader has not echoed that field.
	if len(a.UserData) > 0 {
		otherChecksum := u.Checksum != 0 && u.Checksum != protocol.Checksum(m.topics, m.cfg.Rack, m.attributes())
		otherConversion := u.Conversion != 0 && u.Conversion != cmp.Or(m.cfg.Conversion, protocol.ConversionUnstated)
		return err == nil && (otherChecksum || otherConversion)
	}

	if a.Version != protocol.Newest {
		return false // the leader is another client, which sends no checksum
	}

	// An assignkit leader has omitted the checksum, because user data would
	// block the group's conversion; see [protocol.Conversion]. It then lists
	// all the topics of the previous instance. The user data is null if that
	// instance had no labels, capacity or draining flag, and otherwise empty.
	// So the member is surely unchanged only if neither instance has any of
	// those, it still lets the checksum be omitted, and its topics are the
	// same. An application's own assignor may also use the rack, of which the
	// assignment shows nothing.
	self := &strategy.Member{Labels: m.cfg.Labels, Capacity: m.cfg.Capacity, Draining: m.draining}
	return a.UserData != nil || m.cfg.OwnAssignors || !protocol.Plain(self) || !m.cfg.Conversion.DropsChecksum(self) ||
		!slices.Equal(protocol.ListedTopics(encoded), m.topics)
}
