package membership

import (
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

// A State is the member's position in the group protocol. Callbacks and commits
// proceed independently of it.
type State uint8

// The states of a member.
const (
	Down          State = iota // not started
	Discovering                // finding the coordinator, without a generation
	Revoking                   // revoking partitions before a join
	Joining                    // sending or retrying JoinGroup
	Assigning                  // running the assignor as the group's leader
	Syncing                    // waiting for the SyncGroup response
	Stable                     // holding an assignment and sending heartbeats
	Rediscovering              // finding the coordinator again, and keeping its partitions
	Leaving                    // revoking all partitions, then leaving the group
	Ended                      // shut down; ignores all inputs
)

var stateNames = [...]string{
	"down", "discovering", "revoking", "joining", "assigning", "syncing",
	"stable", "rediscovering", "leaving", "ended",
}

func (s State) String() string {
	if int(s) < len(stateNames) {
		return stateNames[s]
	}
	return fmt.Sprintf("state %d", uint8(s))
}

// Each transition sets every field that belongs to the state it enters.
// Joining, Assigning and Syncing have no such fields, and so no function.

// becomeDiscovering finds the coordinator in order to join.
func (m *member) becomeDiscovering(reason Reason) {
	m.state = Discovering
	m.reason = reason
	m.node = -1
	m.completing = false
}

// becomeRediscovering finds the coordinator again. The member keeps its
// partitions and any reason to rejoin.
func (m *member) becomeRediscovering() {
	m.state = Rediscovering
	m.node = -1
	m.completing = false
}

// becomeRevoking prepares a join, and ends the processing of partitions that
// were kept for a hand-over. An eager member revokes all partitions. A
// cooperative member revokes only the partitions that are no longer assigned,
// and joins at joinAt at the latest.
func (m *Machine) becomeRevoking(reason Reason, joinAt Time) {
	m.state = Revoking
	m.reason = reason
	m.joinAt = joinAt
	m.completing = false
	m.release()

	if !m.cfg.cooperative() {
		m.assign(nil)
		if m.callbacks.running != nil && m.callbacks.running.Kind == Assign {
			m.cancel() // the running Assign callback's partitions are about to be revoked
		}
	}
}

func (m *Machine) becomeStable() {
	m.state = Stable
	m.reason = Reason{}
	m.completing = false
	m.resetRetries()
}

// becomeLeaving starts the shutdown. A rebalance in progress continues; see
// leaving.go.
func (m *Machine) becomeLeaving(l leaving) {
	m.beginLeaving(l)
	m.next = announcedRound{}
	m.resetRetries()
}

// lose gives up the generation, because the partitions may have other owners.
// It does not change m.state. The next join clears m.assignedTopics and m.next.
func (m *Machine) lose() {
	// The next join names this generation. That changes its bytes, so the
	// coordinator rebalances instead of readmitting the member to it.
	if m.generation != strategy.NoGeneration {
		m.lostGeneration = m.generation
	}

	// With no partitions left, skipped generations no longer matter, and the
	// next join reports no earlier assignment.
	m.round = strategy.NoGeneration
	m.seen = strategy.NoGeneration
	m.missed = false
	m.previous = nil
	clear(m.commits.doubtful) // the broker rejects commits of the lost generation
	m.loseAll()
}

// forget marks all partitions as lost, and rejoins without a member id.
func (m *Machine) forget(reason Reason) {
	m.lose()
	m.memberID, m.lostGeneration = "", strategy.NoGeneration
	m.startOver(reason)
}

// startOver rejoins after the member has lost its partitions. It abandons any
// join or sync in flight.
func (m *Machine) startOver(reason Reason) {
	// A leaving member does not join again, and a discovering one joins once it
	// has a coordinator.
	if m.state == Leaving || m.state == Discovering {
		return
	}
	if m.inFlight[slotGroup] != nil {
		m.closeLane(Group)
	}
	m.becomeRevoking(reason, m.now)
}

// loseCoordinator closes the coordinator's connections and starts rediscovery.
// The outcome of requests in flight is unknown. The group survives a change of
// coordinator, so the member keeps its partitions until its session expires.
func (m *member) loseCoordinator() {
	if m.awaitsRound() {
		m.contact = m.now // the session timeout does not run while a join or sync is pending
	}

	m.closeLane(Group)
	m.closeLane(Offsets)
	m.node, m.completing = -1, false
	m.retry()

	switch {
	case m.state == Leaving:
		// advanceLeaving looks the coordinator up if it still needs one.
	case m.generation == strategy.NoGeneration:
		m.becomeDiscovering(m.reason)
	default:
		m.becomeRediscovering()
	}
}
