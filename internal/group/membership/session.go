package membership

import (
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A member that hands over before it stops is often killed or cut off
// meanwhile, and the group then waits for its session to expire. So it asks for
// a short session when it rejoins. Brokers before Kafka 3.3.2 keep the first
// timeout, and do not say so. The member therefore never needs to get the long
// one back.

// defaultStoppingSession outlasts a pause of 8 s, or a lost heartbeat and the
// search for the coordinator that follows it.
const defaultStoppingSession = 9 * time.Second

// A sessionKind says which session timeout a member has asked for.
type sessionKind uint8

const (
	sessionOrdinary sessionKind = iota
	sessionShort                // the coordinator may use [Config.StoppingSession]
	sessionRefused              // the coordinator allows no short session
)

// shortenSession makes the next join ask for a short session, if the member is
// stopping. A static member's session must outlast its restart.
func (m *member) shortenSession() {
	helps := m.pendingLeave != nil && m.cfg.InstanceID == "" && m.cfg.StoppingSession < m.cfg.Session
	if helps && m.sessionKind == sessionOrdinary {
		m.sessionKind = sessionShort
	}
}

// session returns the session timeout of the last join.
func (m *member) session() time.Duration {
	if m.sessionKind == sessionShort {
		return m.cfg.StoppingSession
	}
	return m.cfg.Session
}

// heartbeatInterval returns the longest time between heartbeats.
func (m *member) heartbeatInterval() time.Duration {
	if m.sessionKind == sessionShort {
		// One heartbeat a second lets the default of 9 s outlast a pause of 8
		// s.
		return min(m.cfg.Heartbeat, m.session()/9)
	}
	return m.cfg.Heartbeat
}

// sessionOver reports whether the session may have expired on the coordinator.
func (m *member) sessionOver() bool {
	return m.generation != strategy.NoGeneration && !m.awaitsRound() && m.now >= m.contact+m.session()
}
