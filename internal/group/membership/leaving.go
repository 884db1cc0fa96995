package membership

import (
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// A member that shuts down during a rebalance still owns its partitions, so it
// revokes and commits them. The coordinator accepts commits of the old
// generation until it sends the JoinGroup responses. It then rejects all
// commits until the leader has sent the assignment.
//
// The member therefore takes part in the rebalance while it has anything to
// revoke or commit. A follower syncs, and a leader computes the assignment. The
// member ignores its new partitions and commits in the new generation. When it
// has finished, it closes the connection and sends LeaveGroup.
//
// After an interrupted rebalance, the group may be in either generation. The
// member tries to commit in the old generation, then in the new one.

// advanceLeaving waits for revocation and commits, sends LeaveGroup, and
// completes the shutdown. After the shutdown deadline, it waits only for
// callbacks.
func (m *Machine) advanceLeaving() {
	// At the deadline the remaining partitions are lost, as nothing more can be
	// committed. The member then stops trying to leave the group, as it does
	// once it is cut off from all brokers.
	late := m.now >= m.leave.deadline
	if late && m.generation != strategy.NoGeneration {
		m.lose()
	}
	late = late || m.leave.cutOff

	// Commits fail shortly before the deadline, to leave time for LeaveGroup.
	m.endCommitWait()

	// Only revocations and commits need the round. Lost callbacks do not.
	clean := len(m.announced) == len(m.lost) && len(m.commits.pending) == 0
	if clean && !m.awaitsMemberID() || late {
		m.quitRound()
	}

	// The group may know a static member by its instance id before the member
	// has learned its member id.
	leaveGroup := m.leave.leaveGroup && (m.memberID != "" || m.joinedWithoutID)
	if leaveGroup && late {
		leaveGroup, m.leave.code = false, wire.RequestTimedOut
	}

	switch {
	case m.node < 0 && (leaveGroup || len(m.commits.pending) > 0) && !late:
		// LeaveGroup and commits need the coordinator.
		m.locate()
	case !clean || m.awaitsMemberID() && !late:
		// LeaveGroup would let the partitions move before their last commits.
		// Heartbeats keep the session alive until then.
		m.maybeHeartbeat()
	case m.lingering():
		// The event loop may still commit reserved partitions.
	case leaveGroup:
		m.sendLeaveGroup()
	case len(m.announced) == 0:
		m.becomeEnded()
	}
}

// quitRound abandons a join or sync in flight.
func (m *Machine) quitRound() {
	if m.awaitsRound() {
		m.closeLane(Group)
	}
	m.completing = false
}

// awaitsMemberID reports whether a leaving member's first join is in flight.
// The member needs the id from that response for LeaveGroup. Without
// LeaveGroup, the group would wait a session timeout for that id.
func (m *Machine) awaitsMemberID() bool {
	return m.memberID == "" && m.cfg.InstanceID == "" && m.leave.leaveGroup && m.awaitsRound()
}

// handleLeavingSync handles SyncGroup errors during shutdown, and reports
// whether it handled this code. These are the errors after which other members
// join again, which a leaving member must not do.
func (m *Machine) handleLeavingSync(f *inFlightRequest, code wire.Code) bool {
	if code == wire.RebalanceInProgress {
		// The coordinator normally waits for joins now, and accepts commits in
		// the round's generation. One that is loading its groups sends this
		// code too.
		m.contact = max(m.contact, f.sent)
		m.adoptGeneration(m.round)
		return true
	}
	return code == wire.IllegalGeneration || code.Kind() == wire.Transient
}

// tryOtherGeneration handles ILLEGAL_GENERATION during shutdown or after a failed
// sync, and reports whether there is another generation to try.
func (m *Machine) tryOtherGeneration(f *inFlightRequest) bool {
	if m.completing { // the rebalance was aborted; the group may be back in the previous generation
		m.completing = false
		return m.generation != strategy.NoGeneration
	}
	return f.generation < m.round && m.adoptGeneration(m.round)
}

// adoptGeneration switches to a generation whose assignment the member has not
// received, and reports whether it did. This is safe if the member missed no
// rebalance, because the leader never gives a member's owned partitions
// directly to another member.
func (m *Machine) adoptGeneration(round int32) bool {
	if m.missed || m.generation == strategy.NoGeneration {
		return false
	}
	m.enterGeneration(round)
	return true
}

// sendLeaveGroup sends LeaveGroup, unless one is in flight or backing off. It
// uses the same connection as commits, so that it cannot overtake the last
// commit.
func (m *Machine) sendLeaveGroup() {
	if m.inFlight[slotLeave] != nil || m.now < m.retryAt {
		return
	}

	if m.inFlight[slotCommit] != nil { // nobody waits for it any more, and it would hold up the connection
		m.closeLane(Offsets)
	}

	m.leave.requested = true
	m.send(slotLeave, Offsets, m.generation, m.cfg.Request, wire.Leave{
		Group: m.cfg.Group, MemberID: m.memberID, InstanceID: m.cfg.InstanceID,
		Reason: m.cfg.wording(Reason{rejoin.ShuttingDown, m.leave.reason}),
	})
}

// handleLeaveGroup applies a LeaveGroup response. After an error that may pass,
// advanceLeaving repeats the request until the deadline. Otherwise the group
// would wait a whole session for the member.
func (m *Machine) handleLeaveGroup(code wire.Code) {
	switch code.Kind() {
	case wire.Moved:
		m.loseCoordinator()
	case wire.Transient:
		m.retry()
	default:
		m.leave.leaveGroup = false // another request would get the same response
		m.recordLeaveCode(code)
	}

	// The member is done with the group, so no commit may be sent and no
	// session may expire while its last callback runs.
	if !m.leave.leaveGroup {
		m.generation = strategy.NoGeneration
	}
}
