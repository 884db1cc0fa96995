package membership

import (
	"time"

	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// advanceStable starts a rebalance if one is due, and otherwise sends
// heartbeats. The first three calls may request one by setting m.rejoinReason.
// m.gatherBy delays it, so that one rebalance covers several changes. m.next.at
// is the time that the leader has set for a move's second round, or 0.
func (m *Machine) advanceStable() {
	m.checkFollowUp()
	m.advanceRollout()
	m.advanceTrial()

	switch {
	case m.next.at > 0 && m.now >= m.next.at:
		m.followUp()
	// If the leader has scheduled a rebalance, the member waits for it instead
	// of starting another. No other member is waiting yet, so the join has no
	// deadline.
	case m.rejoinReason != (Reason{}) && m.now >= m.gatherBy && m.next.at == 0:
		m.becomeRevoking(m.rejoinReason, Never)
	default:
		if m.nudge {
			// Another member has signalled a rebalance. An early heartbeat lets
			// the coordinator confirm it.
			m.heartbeatAt = min(m.heartbeatAt, m.nudgeAt)
		}
		m.maybeHeartbeat()
	}
}

// checkFollowUp makes the leader start a move's second round, if no other
// member has started it within the rebalance timeout. The partitions that the
// leader has withheld from their new owners would otherwise never move.
func (m *Machine) checkFollowUp() {
	switch {
	case m.followUpBy == 0 || m.now < m.followUpBy:
	case m.preparation.since > 0:
		// The leader has postponed moves until their new owners report that
		// they are prepared. Do not wait forever for that. A static member may
		// have restarted with an older build that sends no such report.
		m.requestRejoin(Reason{rejoin.Preparing, "checking on postponed moves"})
	default:
		// The member that should have revoked and rejoined may be a static one
		// that stopped without leaving.
		m.requestRejoin(noFollowUpReason)
	}
}

// maybeHeartbeat sends a heartbeat when one is due. It needs a generation to
// name, a coordinator, and a connection without a request in flight.
func (m *Machine) maybeHeartbeat() {
	if m.generation == strategy.NoGeneration && !m.completing || m.node < 0 ||
		m.inFlight[slotGroup] != nil || m.now < m.heartbeatAt {
		return
	}

	generation := m.heartbeatGeneration()
	m.heartbeatAt = m.now + m.heartbeatDelay()

	// This heartbeat checks another member's hint that a rebalance has begun.
	// The pause keeps false hints from flooding the coordinator.
	if m.nudge && m.state == Stable {
		m.nudge, m.nudgeAt = false, m.now+nudgePause
	}

	// A timeout of at most half the session leaves time to find another
	// coordinator before the partitions are lost.
	m.send(slotGroup, Group, generation, min(m.cfg.Request, m.session()/2), wire.Heartbeat{
		Group: m.cfg.Group, MemberID: m.memberID, InstanceID: m.cfg.InstanceID, Generation: generation,
	})
}

// heartbeatGeneration returns the generation to send in heartbeats. From the
// JoinGroup response on, the coordinator accepts only the new one.
func (m *Machine) heartbeatGeneration() int32 {
	if m.completing {
		return m.round
	}
	return m.generation
}

// nudgePause is the minimum interval between heartbeats caused by [Nudged]
// inputs.
const nudgePause = 200 * time.Millisecond

// handleNudged schedules a heartbeat after another member's notification of a
// rebalance. A joining member needs no heartbeat. A member that waits for
// SyncGroup does, because the notification may concern a newer rebalance.
func (m *Machine) handleNudged() {
	m.nudge = m.state == Stable || m.state == Syncing
}

// handleHeartbeat applies a Heartbeat response. It ignores one for a generation
// that the member has left since, whose error would not concern the current
// one.
func (m *Machine) handleHeartbeat(request *inFlightRequest, code wire.Code) {
	if request.generation != m.heartbeatGeneration() {
		return
	}

	m.heartbeatTries++
	if code.Kind() != wire.Transient {
		m.heartbeatTries = 0
	}

	// The coordinator works, so the backoff of its rediscovery ends.
	if m.state == Stable && (code == wire.None || code == wire.RebalanceInProgress) {
		m.attempt = 0
	}

	switch {
	case code == wire.None:
		// The coordinator handled the heartbeat some time after it was sent, so
		// it is safe to count the session and rebalance timeouts from the
		// sending.
		m.contact = max(m.contact, request.sent)
		m.rebalanceFrom = request.sent
		m.confirmed = request.sent
	case code == wire.RebalanceInProgress:
		m.contact = max(m.contact, request.sent) // this response renews the session too
		m.handleRebalanceInProgress(request)
	case m.toleratesDenial(code):
		// [Config.OutlastsDenial] keeps the member going without authorization.
		// The session expires if this goes on.
	case code.Kind() == wire.Transient:
		// The backoff is capped, because the session keeps running.
		longest := max(m.heartbeatInterval(), m.cfg.RetryMin)
		m.heartbeatAt = m.now + min(m.cfg.backoff(m.heartbeatTries, m.requests), longest)
	case code == wire.IllegalGeneration && (m.state == Assigning || m.state == Joining):
		// The coordinator still knows the member, so it joins again with its
		// partitions. The JoinGroup response shows whether it missed a round.
		m.becomeRevoking(interruptedReason, m.now)
	case code == wire.IllegalGeneration && m.state == Leaving && m.tryOtherGeneration(request):
		// After an interrupted rebalance, the group may be in the old or the
		// new generation. The next heartbeat or commit tries the other one.
	default:
		m.handleError(code, "heartbeat refused")
	}
}

// handleRebalanceInProgress reacts to a heartbeat response which says that the
// group is waiting for the members' joins.
func (m *Machine) handleRebalanceInProgress(request *inFlightRequest) {
	switch m.state {
	case Stable:
		if len(m.retained) > 0 {
			// A member that still processes outgoing partitions joins last, so
			// that they are idle only briefly. That holds even if another
			// member started the rebalance early.
			m.next.at = min(m.next.at, m.now+m.next.grace)
			return
		}

		// A changed topic may be the cause. Joining with fresh metadata saves a
		// second rebalance for it.
		m.becomeRevoking(Reason{rejoin.GroupRebalances, "the group is rebalancing"}, m.now+m.revokeWait())
		m.awaitMetadata()
	case Assigning:
		// The round that this leader is computing has been superseded.
		m.becomeRevoking(Reason{rejoin.GroupRebalances, "the group is rebalancing"}, m.now)
		m.awaitMetadata()
	case Revoking:
		// Other members are waiting now, so a slow revocation must not hold up
		// the join. It then needs a round of its own, which
		// [Config.RevokesBeforeJoin] avoids by letting the group wait.
		if !m.cfg.RevokesBeforeJoin {
			m.joinAt = min(m.joinAt, m.now+m.revokeWait())
		}
	case Leaving:
		// The coordinator has accepted this generation, so the last commits can
		// use it.
		m.completing = false
		m.adoptGeneration(request.generation)
	}
}
