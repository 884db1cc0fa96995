package membership

import (
	"github.com/assignkit/assignkit/internal/group/wire"
)

// rediscoveryDoublings limits how often the backoff doubles while
// FindCoordinator succeeds but heartbeats fail.
const rediscoveryDoublings = 1

// locate sends FindCoordinator, unless one is in flight or backing off.
func (m *member) locate() {
	if m.inFlight[slotFind] == nil && m.now >= m.retryAt {
		m.send(slotFind, Any, m.generation, m.cfg.Request+m.cfg.Dial, wire.FindCoordinator{Group: m.cfg.Group})
	}
}

// applyCoordinator applies a FindCoordinator response, and reports whether it
// names the coordinator. A fatal error ends the member. After any other, the
// lookup is repeated with a backoff.
func (m *member) applyCoordinator(r wire.FindCoordinatorReply) bool {
	switch {
	case r.Code == wire.None:
		m.node = r.Node
	case r.Code.Kind() == wire.Final && !m.toleratesDenial(r.Code):
		m.fail(r.Code)
	default:
		m.failAttempt(m.commits.asked, r.Code)
		m.retry()
	}
	return r.Code == wire.None
}

// handleFindCoordinator resumes what the member was doing when it needed a
// coordinator. A member without a generation joins. One that has kept its
// partitions needs no rebalance, unless it was already in one.
func (m *Machine) handleFindCoordinator(r wire.FindCoordinatorReply) {
	if !m.applyCoordinator(r) {
		return
	}

	unexpected := m.unexpected
	m.unexpected = false
	switch m.state {
	case Discovering:
		m.becomeRevoking(m.reason, m.now)
	case Rediscovering:
		if m.reason != (Reason{}) {
			m.becomeRevoking(m.reason, m.joinAt)
			return
		}
		// FindCoordinator may still return a dead broker, so only a successful
		// heartbeat resets the backoff. The backoff stays short, because the
		// session timeout is running. But a broker that keeps returning an
		// unexpected error is alive, and must not be flooded.
		attempt := m.attempt
		if !unexpected {
			attempt = min(attempt, rediscoveryDoublings)
		}
		m.becomeStable()
		m.attempt = attempt
		m.heartbeatAt = m.now // check at once that the new coordinator knows the member
	}
}
