package membership

import (
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// advanceRevoking joins once revocation and its commits have finished, so that
// the next owners start from the last offsets. A cooperative member joins at
// m.joinAt at the latest, and lists the unfinished partitions as owned. An
// eager member cannot, as its join gives up all partitions. Heartbeats keep the
// session alive meanwhile.
func (m *Machine) advanceRevoking() {
	if m.released() || m.now >= m.joinAt && m.cfg.cooperative() {
		m.state = Joining
		return
	}
	m.maybeHeartbeat()
}

// roundSlack is added to the rebalance timeout to get the timeout of a join or
// sync.
const roundSlack = 5 * time.Second

// advanceJoining sends JoinGroup. It first waits for any heartbeat in flight,
// which uses the same connection, and for the retry backoff. It also waits for
// the user data and the metadata refresh, because joining with outdated ones
// would need a second rebalance.
func (m *Machine) advanceJoining() {
	if m.inFlight[slotGroup] != nil || m.now < max(m.retryAt, m.dataBy, m.metadataBy) {
		return
	}

	// The user data dates from the last assignment, and may have changed.
	if m.needsRefresh() {
		m.refreshUserData()
		return
	}

	m.settleUserData()

	// A subscription that cannot be encoded would fail every join.
	offers, err := m.offers()
	if err != nil {
		m.leaveAfterError("bad subscription", err)
		return
	}

	// This join serves any pending request for a rebalance. If its user data is
	// older than that request, another rebalance must follow.
	if !m.dataPredatesRejoin() {
		m.rejoinReason = Reason{}
	}
	m.gatherBy = 0
	m.metadataBy = 0

	// The new round replaces the last one's assignment and follow-up.
	m.assignedTopics = nil
	m.inherits = false
	m.followUpBy = 0
	m.next = announcedRound{}

	// Remember what this join reports, to recognize later changes.
	m.drainReported = m.draining
	m.preparation.reported = m.preparation.done
	m.rejoins.sent = m.rejoins.asked
	m.rollout.offered = m.now < m.waitsUntil()
	m.joinedWithoutID = m.memberID == "" && m.cfg.InstanceID != ""
	m.baseline = m.subscribed()
	m.joinedWith = m.topics
	m.noteHealthReported()

	// A stopping member asks for a short session, in case it is killed; see
	// session.go.
	m.shortenSession()

	// The coordinator may hold the response for the whole rebalance timeout.
	m.send(slotGroup, Group, m.generation, m.cfg.Rebalance+roundSlack, wire.Join{
		Group: m.cfg.Group, MemberID: m.memberID, InstanceID: m.cfg.InstanceID, ClientID: m.cfg.ClientID,
		Session: m.session(), Rebalance: m.cfg.Rebalance, Offers: offers, Reason: m.cfg.wording(m.reason),
	})
}

// handleJoin applies a JoinGroup response.
func (m *Machine) handleJoin(reply wire.JoinReply) {
	// If the broker allows no short session, the next join asks for the
	// ordinary one.
	if reply.Code == wire.InvalidSessionTimeout && m.sessionKind == sessionShort {
		m.sessionKind = sessionRefused
		m.out.ShortSessionRefused = true
		return
	}

	m.contact = m.now // the session does not expire while a join waits
	switch reply.Code {
	case wire.None:
		m.enterRound(&reply)
	case wire.MemberIDRequired:
		// Kafka first gives a new dynamic member an id, with which it must join
		// again.
		m.memberID = reply.MemberID
		m.countQuickRejoin()
	case wire.RebalanceInProgress, wire.IllegalGeneration:
		// Neither code says that the member was removed, so it keeps its
		// partitions and joins again.
		m.retry()
	default:
		m.handleError(reply.Code, "join refused")
	}
}

// enterRound applies a successful JoinGroup response, and goes on to SyncGroup.
func (m *Machine) enterRound(reply *wire.JoinReply) {
	// A static member that joins without an id may take the place of its
	// previous instance, and the group then does not rebalance.
	m.mayHaveReplaced = m.joinedWithoutID
	m.memberID = reply.MemberID
	m.joinedWithoutID = false

	// In a skipped generation, the partitions may have had other owners. After
	// a conversion to the consumer protocol, though, there is no leader, and
	// the generation is the member's epoch, which may skip numbers. So may the
	// first generation once the group is classic again; see converted.go.
	skipped := m.seen != strategy.NoGeneration && reply.Generation > m.seen+1
	m.missed = m.missed || skipped && reply.Leader != "" && !m.keepsThroughDowngrade()

	wasDraining := m.drainsByBroker()
	m.round = reply.Generation
	m.protocol = reply.Protocol
	m.leader = reply.Leader
	m.hasPeers = reply.Leader != reply.MemberID || len(reply.Members) > 1
	if m.drainsByBroker() && !wasDraining {
		// The group turns out to use the consumer protocol. The broker then
		// assigns, and ignores the draining flag, so the member must join again
		// without topics.
		m.requestRejoin(Reason{rejoin.Draining, "draining"})
	}

	// Commits wait from here until the assignment arrives.
	m.seen = reply.Generation
	m.completing = true
	m.joinedAt = m.now
	m.heartbeatAt = m.now + m.heartbeatInterval()

	// The leader syncs once it has computed the assignment. A follower syncs at
	// once, and so does a leader that got no members to assign to.
	if reply.Leader == reply.MemberID && len(reply.Members) > 0 {
		m.compute(reply)
		return
	}
	if m.cfg.InstanceID != "" && m.generation == strategy.NoGeneration {
		m.joinedAfterRestart(reply)
	}
	m.sendSync(wire.Sync{})
}

// joinedAfterRestart requests a rebalance if a restarted static member needs
// one. The coordinator may have replaced the old instance without rebalancing,
// so no leader has seen the new metadata.
func (m *Machine) joinedAfterRestart(r *wire.JoinReply) {
	// Kafka names the previous instance as the leader, if that instance led. A
	// static member's id begins with its instance id. The member can lead with
	// the old assignment if its assignor is [Offer.Plain]: eager, and with
	// nothing but topics for the leader to watch.
	wasLeader := strings.HasPrefix(r.Leader, m.cfg.InstanceID+"-") && r.Leader != r.MemberID
	plain := slices.ContainsFunc(m.cfg.Offers, func(o Offer) bool { return o.Plain && o.Name == r.Protocol })
	m.inherits = wasLeader && plain
	switch {
	case wasLeader && !plain:
		// Only a leader that has computed the assignment watches its policy,
		// its signals and the other members' topics.
		m.requestRejoin(leaderRestarted)
	case r.Leader == "":
		// If this member replaced the last member of the consumer protocol, the
		// group is classic again, but keeps the broker's assignment. If the
		// group still uses the consumer protocol, another join affects no other
		// member.
		m.requestRejoin(Reason{rejoin.MemberChanged, "the group may have become classic again"})
	case m.draining:
		// The old assignment has partitions that the member no longer wants.
		m.requestRejoin(Reason{rejoin.Draining, "draining"})
	}
}

var leaderRestarted = Reason{rejoin.LeaderRestarted, "the leader restarted"}

// refuseInheritance applies an [InheritanceRefused] input. A join since then
// has already replaced the inherited assignment.
func (m *Machine) refuseInheritance() {
	if m.inherits {
		m.requestRejoin(leaderRestarted)
	}
}

// handleError handles the error codes that all group requests share. It may
// change the state. If the member must rejoin, its reason begins with what.
func (m *Machine) handleError(code wire.Code, what string) {
	switch {
	case code.Kind() == wire.Moved:
		m.loseCoordinator()
	case code.Kind() == wire.Transient, m.toleratesDenial(code):
		// [Config.OutlastsDenial] makes a denied authorization transient.
		m.retry()
	// The group has removed the member, so its partitions are lost and its id
	// is useless. A group that no longer exists does not know the member
	// either.
	case code == wire.UnknownMemberID, code == wire.GroupIDNotFound && m.memberID != "":
		m.callbacks.lossCode = wire.UnknownMemberID
		m.retry()
		m.forget(Reason{rejoin.UnknownMember, what + ": the group does not know the member"})
	case code == wire.IllegalGeneration && m.followDowngrade():
		// The group has returned to the classic protocol, which changes the
		// generation but moves no partition.
	case code == wire.IllegalGeneration:
		// The group has rebalanced without the member, so its partitions may
		// have other owners. The member id is still valid.
		m.callbacks.lossCode = code
		m.lose()
		m.startOver(Reason{rejoin.OtherGeneration, what + ": the group is in another generation"})
	case code.Kind() == wire.Final:
		m.fail(code)
	// Rediscover the coordinator after other errors, such as
	// UNKNOWN_SERVER_ERROR. A different coordinator may succeed.
	default:
		// m.unexpected lets the backoff keep growing if the error repeats.
		m.out.Unexpected = code
		m.unexpected = true
		m.loseCoordinator()
	}
}

// handleCommitError handles an error that applies to a whole commit, whose
// offsets are still pending. Commits have their own connection, so a response
// may be older than what the member knows. The member gives up its partitions
// only if the error concerns its current generation and id.
func (m *Machine) handleCommitError(f *inFlightRequest, code wire.Code) {
	switch {
	case code == wire.IllegalGeneration:
		switch {
		case f.generation != m.generation:
			// The member has entered a new generation since, in which the
			// commit is retried.
		case (m.state == Leaving || m.keptThroughRound()) && !m.completing && m.tryOtherGeneration(f):
			// The previous rebalance was interrupted, and the commit is retried
			// in its generation. A JoinGroup may be in flight.
		case m.inRound():
			// The coordinator starts the new generation before the member
			// learns of it. The commit is retried after the assignment.
		default:
			m.handleError(code, "commit refused")
		}
	case code == wire.UnknownMemberID:
		if f.memberID == m.memberID {
			m.handleError(code, "commit refused")
		}
	case code.Kind() == wire.Moved:
		// Rediscovery would abandon the join or sync in flight, whose own
		// response shows whether the coordinator has moved.
		if !m.awaitsRound() {
			m.loseCoordinator()
		}
	case code.Kind() == wire.Final:
		m.fail(code)
	}
}

// inRound reports whether the member is between JoinGroup and its assignment.
func (m *Machine) inRound() bool {
	switch m.state {
	case Joining, Assigning, Syncing:
		return true
	case Leaving:
		return m.completing || m.awaitsRound()
	}
	return false
}
