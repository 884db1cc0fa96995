package membership

import (
	"cmp"
	"slices"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// reservePatience is how long a leaving member of the consumer protocol waits
// to be assigned the partitions in a [Reserve]. If the broker chooses another
// member, that member needs a heartbeat interval to get them.
const reservePatience = 7 * time.Second

// A linger keeps a leaving member in the group after its last revocation, so
// that it can commit partitions for which no callback has run. The member may
// commit only partitions that no other member can commit in the same
// generation.
type linger struct {
	on         bool
	until      Time     // when to stop waiting for partitions; 0 before the first [Reserve] input
	topics     []string // topics to subscribe to while lingering
	reserved   set
	generation int32 // generation in which the partitions were reserved
}

// lingering reports whether the member must not leave the group yet.
func (m *member) lingering() bool {
	return m.linger.on && m.generation != strategy.NoGeneration && m.now < m.leaveBy()
}

// mayReserve reports whether a leaving member has revoked and committed all its
// partitions, and still lingers. While that work or the hand-over before it is
// unfinished, mayReserve asks the event loop to repeat the [Reserve] input.
func (m *member) mayReserve() bool {
	if m.state != Leaving {
		m.out.ReserveAgain = true
		return false
	}

	clean := len(m.announced) == 0 && len(m.commits.pending) == 0
	m.out.ReserveAgain = m.lingering() && !clean
	return m.lingering() && clean
}

func (m *member) setReserved(s set) {
	m.linger.reserved = s
	m.linger.generation = m.generation
	m.out.Reserved = s
}

// endReservation gives up the reserved partitions, and fails their pending
// commits.
func (m *member) endReservation() {
	m.failCommitsOf(m.linger.reserved)
	m.linger.reserved = nil
}

func (m *member) endLinger() {
	m.endReservation()
	m.linger.on = false
}

// reserve subscribes to the topics of the wanted partitions, and reserves each
// partition that the broker has granted. A partition cannot move to another
// member without a new epoch. The broker needs some heartbeats to grant the
// others, so the event loop repeats the input for up to reservePatience.
func (m *ConsumerMachine) reserve(wanted set) {
	if !m.mayReserve() {
		return
	}

	m.linger.until = cmp.Or(m.linger.until, m.now+reservePatience)
	m.linger.topics = nil
	for _, t := range wanted.lists() {
		m.linger.topics = append(m.linger.topics, t.Topic)
	}

	// The next heartbeat is due at once, as only its response can grant more.
	m.setReserved(wanted.and(m.byName(m.granted)))
	m.urgent, m.out.ReserveAgain = true, m.now < m.linger.until
}

// An appliedRound describes the rebalance that produced a classic member's last
// assignment.
type appliedRound struct {
	generation int32
	topics     []assignedTopic // topic metadata used by the assignor; nil on a follower
}

// reserve lets a leaving member commit the wanted partitions that were in its
// last assignment. A leader may also commit partitions that it did not know of
// when it computed the assignment, because those partitions have no owner.
func (m *Machine) reserve(wanted set) {
	// The last assignment says nothing about the owners in a later generation.
	if !m.mayReserve() || m.applied.generation != m.generation {
		return
	}

	// m.previous is the last assignment, which outlives its revocation.
	topics := m.applied.topics
	m.setReserved(wanted.filter(func(p strategy.TopicPartition) bool {
		return m.previous.has(p) || topics != nil && !slices.ContainsFunc(topics, func(t assignedTopic) bool {
			return t.Topic == p.Topic && p.Partition < t.Partitions
		})
	}))
}
