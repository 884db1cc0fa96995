package membership

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// Members of the consumer protocol cannot send each other data. They hand
// partitions over by describing the group, which shows every member's target
// and epoch:
//
//  1. A member describes the group at each new epoch. If its target has
//     partitions of a peer, it prefetches and prepares them, and sends frequent
//     heartbeats until it gets them.
//  2. A member that is told to revoke keeps processing, and describes the group
//     until the next owners have the current epoch. It releases the partitions
//     [Config.HoldAfter] later.
//
// A peer is another member that follows these steps. Peers recognize each other
// by the prefix and length of their member ids.

const (
	// A classic member's id may have the same prefix, but is longer.
	peerPrefix = "assignkit-"
	peerIDSize = 22

	// A member that waits for partitions sends a heartbeat every
	// minIncomingDelay. The interval grows if many members wait, so that
	// together they send at most one heartbeat per delayPerReceiver.
	minIncomingDelay = 50 * time.Millisecond
	delayPerReceiver = 2 * time.Millisecond
	// maxEarlyDelay is the longest heartbeat interval while incoming partitions
	// are not yet expected to arrive.
	maxEarlyDelay = time.Second
	// minOutdatedDelay is the shortest heartbeat interval while a member waits
	// for the broker to compute a new target assignment. The broker does that
	// only while handling a heartbeat, and at most once a second.
	minOutdatedDelay = 250 * time.Millisecond

	// describeBudget limits the total response bytes when every member
	// describes the group once, as happens in each epoch. Each response lists
	// every member's topics.
	describeBudget = 2 << 20
	// A member that delays a revocation describes the group every
	// describePause. The pause is longer if all members together would exceed
	// describeBudget bytes per second.
	describePause = 200 * time.Millisecond
	// describeTimeout is how long a describe request may delay the next
	// heartbeat.
	describeTimeout = 5 * time.Second
	// A member that cannot describe the group stops using hand-overs, and tries
	// again after describeRetry. If the group exceeds describeBudget, the wait
	// grows in proportion, up to maxDescribeRetry.
	describeRetry    = 10 * time.Minute
	maxDescribeRetry = 4 * time.Hour

	// noticeSlack is the extra time, beyond one heartbeat interval, that
	// another member may need to learn of a move.
	noticeSlack = 2 * time.Second
)

// A move holds the member's state for pending hand-overs.
type move struct {
	describeNow    bool // describe the group as soon as possible
	describeAt     Time // when to describe the group next, or 0
	afterHeartbeat bool // the last request was a heartbeat
	failed         bool // the last describe request failed
	pausedUntil    Time // earliest time for the next describe request
	outdatedAt     Time // when the member began to wait for a new target assignment, or 0

	holdUntil Time  // when the member revokes its outgoing partitions
	readyIn   int32 // the epoch in which all next owners know of the move, or 0

	incoming       set  // partitions expected from other members, by topic id
	due, until     Time // the period in which incoming partitions should arrive
	heartbeatDelay Time // heartbeat interval while incoming partitions are expected
}

// newMemberID returns a UUID in Kafka's usual form.
func newMemberID(cfg *Config) string {
	random := rand.NewPCG(cfg.Seed, 0)
	id := base64.RawURLEncoding.EncodeToString(
		binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, random.Uint64()>>1), random.Uint64()))
	if cfg.HandOver {
		return peerPrefix + id[len(peerPrefix):]
	}
	return id
}

func isPeer(d *wire.DescribedMember) bool {
	return strings.HasPrefix(d.ID, peerPrefix) && len(d.ID) == peerIDSize && d.Epoch >= wire.JoinEpoch
}

func (m *ConsumerMachine) mayDescribe() bool { return m.cfg.HandOver && m.now >= m.move.pausedUntil }

// describing reports whether a describe request is in flight.
func (m *ConsumerMachine) describing() (is bool) {
	if f := m.inFlight[slotGroup]; f != nil {
		_, is = f.body.(wire.ConsumerDescribe)
	}
	return is
}

// awaitsTarget reports whether the member is waiting to learn its target
// assignment.
func (m *ConsumerMachine) awaitsTarget() bool {
	return m.describing() || m.move.describeNow || m.move.outdatedAt > 0
}

// describeGroup sends a describe request if one is due.
func (m *ConsumerMachine) describeGroup() {
	v := &m.move
	switch {
	case !m.mayDescribe():
		v.describeNow, v.describeAt = false, 0
	case v.failed && (m.urgent || m.unacked): // a heartbeat must succeed first
	case m.maySendToGroup() && (v.describeNow || v.describeAt > 0 && m.now >= v.describeAt):
		v.describeNow, v.describeAt = false, 0
		m.sendToGroup(wire.ConsumerDescribe{Group: m.cfg.Group})
	}
}

func (m *ConsumerMachine) handleDescribe(r *wire.ConsumerDescribeReply) {
	defer m.throttle(r.Throttle)

	self := slices.IndexFunc(r.Members, func(d wire.DescribedMember) bool { return d.ID == m.memberID })
	if self >= 0 && m.cfg.Rack == "" && r.Members[self].Rack != "" && !m.rackReported {
		m.rackReported = true
		m.out.Trouble = append(m.out.Trouble, fmt.Errorf("the broker keeps the rack %q of this instance id's "+
			"previous member; set Rack, or restart once with LeaveOnClose set to LeaveAlways", r.Members[self].Rack))
	}

	switch {
	case m.state == Leaving:
	case r.Code.Kind() == wire.Moved || r.Code.Kind() == wire.Transient:
		m.describeFailed(r.Code)
	case r.Code == wire.GroupIDNotFound || r.Code == wire.None && self < 0:
		m.urgent = true // the member was removed
	case r.Code != wire.None || budgetShare(r) > 1:
		pause := min(max(budgetShare(r), 1)*float64(describeRetry), float64(maxDescribeRetry))
		m.pauseHandOvers(Time(pause), Plain{Code: r.Code, Members: len(r.Members), Bytes: r.Bytes})
	default:
		m.move.failed = false
		m.follow(r, &r.Members[self])
	}
}

// budgetShare returns the bytes that all members would fetch to describe the
// group once, as a multiple of describeBudget.
func budgetShare(r *wire.ConsumerDescribeReply) float64 {
	return float64(len(r.Members)) * float64(r.Bytes) / describeBudget
}

// abandonDescribe abandons the describe request in flight. It closes the
// connection, but does not rediscover the coordinator.
func (m *ConsumerMachine) abandonDescribe(code wire.Code) {
	m.closeLane(Group)
	if !m.deferred.describing && m.state != Leaving {
		m.describeFailed(code)
	}
}

// describeFailed handles a failed describe request. The member checks the
// coordinator with a heartbeat, then retries the request. After a second
// failure, the member pauses its hand-overs.
func (m *ConsumerMachine) describeFailed(code wire.Code) {
	m.urgent = true
	if m.move.failed {
		m.pauseHandOvers(describeRetry, Plain{Code: code})
		return
	}

	m.move.failed, m.move.describeNow = true, true
	m.retry()
}

// pauseHandOvers disables the member's hand-overs for the given time.
func (m *ConsumerMachine) pauseHandOvers(pause Time, why Plain) {
	m.move, m.out.Plain = move{pausedUntil: m.now + pause}, &why
	m.expectIncoming()
}

// follow updates the hand-over state from a ConsumerGroupDescribe response.
func (m *ConsumerMachine) follow(reply *wire.ConsumerDescribeReply, self *wire.DescribedMember) {
	pending := &m.move
	missing := byID(self.Target).minus(m.granted).minus(m.unreleased)

	var (
		owned        set // missing partitions that another member still owns
		ownedByPeers set // those of them that a peer owns
		behind       int // members that have not reached the target's epoch
		peers        int
		receivers    int // peers that wait for any partition
		nextOwners   int // peers that wait for a partition of this member
		unaware      int // next owners that are behind
	)
	for i := range reply.Members {
		other := &reply.Members[i]
		if other == self {
			continue
		}

		has := byID(other.Owned)
		target := byID(other.Target)
		owned = owned.plus(missing.and(has))
		late := other.Epoch < reply.AssignmentEpoch
		if late {
			behind++
		}
		if !isPeer(other) {
			continue
		}

		peers++
		ownedByPeers = ownedByPeers.plus(missing.and(has))
		if len(target.minus(has)) > 0 {
			receivers++
		}
		if len(target.and(m.unreleased)) > 0 {
			nextOwners++
			if late {
				unaware++
			}
		}
	}
	m.hasPeers = peers > 0

	// Kafka 4.0 shows no owner for a partition that is being revoked. So an
	// ownerless partition is surely free only if no member can be revoking, or
	// if this broker shows the member's own unreleased partitions.
	ownerless := missing.minus(owned)
	free := len(ownerless) > 0 && (behind == 0 || len(m.unreleased.and(byID(self.Owned))) > 0)

	// Expect the partitions that a peer may be handing over.
	if peers == 0 {
		ownerless = ownerless.and(pending.incoming)
	}
	if len(pending.incoming) == 0 || len(m.unreleased) > 0 {
		pending.due = m.now + m.cfg.HoldAfter
	}
	pending.incoming = ownedByPeers.plus(ownerless)
	pending.until = m.now + m.peerTimeout()
	pending.heartbeatDelay = max(minIncomingDelay, delayPerReceiver*Time(receivers+1))
	m.expectIncoming()

	// The broker computes a new target only while it handles a heartbeat. A
	// member that has no partitions, or retains some, sends heartbeats faster
	// until then.
	outdated := reply.Epoch > reply.AssignmentEpoch
	if !outdated || len(m.granted) > 0 && len(m.retained) == 0 {
		pending.outdatedAt = 0
	} else if pending.outdatedAt == 0 {
		pending.outdatedAt = max(m.now, 1) // 0 means that the member does not wait
	}

	// A heartbeat would bring a free partition or the new epoch right now.
	m.urgent = m.urgent || len(m.unreleased) == 0 && (free || self.Epoch < reply.AssignmentEpoch)

	// Decide how long to keep processing the outgoing partitions.
	switch {
	case len(m.retained) == 0:
		return
	case free, peers == 0, nextOwners == 0 && !outdated:
		// Revoke now if a delay would not help, because the broker assigns this
		// member nothing new until it has revoked.
		pending.holdUntil = m.now
	case unaware == 0 && !outdated:
		// All next owners know of the move. Their time to prepare starts once
		// per epoch.
		if pending.readyIn != reply.AssignmentEpoch {
			pending.readyIn = reply.AssignmentEpoch
			pending.holdUntil = m.holdDeadline(m.cfg.HoldAfter)
		}
	case pending.readyIn > 0: // another move has changed the next owners
		pending.readyIn = 0
		pending.holdUntil = m.holdDeadline(m.peerTimeout())
	}

	// Keep describing the group meanwhile, as the target may change again.
	pause := max(describePause, Time(budgetShare(reply)*float64(time.Second)))
	if pending.readyIn > 0 && len(pending.incoming) == 0 {
		pause = max(pause, maxEarlyDelay)
	}
	pending.describeAt = m.now + pause
}

// peerTimeout is how long to wait for the other member of a hand-over.
func (m *ConsumerMachine) peerTimeout() Time { return m.interval + noticeSlack + m.cfg.HoldAfter }

// retain keeps processing partitions that the broker has taken back, unless the
// application no longer wants them.
func (m *ConsumerMachine) retain(taken, given set) {
	if len(taken) > 0 && m.mayDescribe() {
		m.retained = m.retained.plus(taken)
		m.move.describeNow = true
		m.move.readyIn = 0
		m.move.holdUntil = m.holdDeadline(m.peerTimeout())
	}
	m.retained = m.retained.minus(given).and(m.byName(m.unreleased)).filter(m.mayCome)
}

func (m *ConsumerMachine) holdDeadline(d Time) Time {
	return min(m.now+d, m.rebalanceFrom+m.cfg.MaxHold)
}

// endHoldIfDue lets the outgoing partitions be revoked once holdUntil has
// passed.
func (m *ConsumerMachine) endHoldIfDue() {
	v := &m.move
	if len(m.retained) > 0 && m.now >= v.holdUntil {
		m.release()
	}
	if len(m.retained) == 0 {
		v.holdUntil = 0
		v.describeAt = 0
		v.readyIn = 0
	}
}

// expectIncoming marks the incoming partitions for prefetching and preparation.
func (m *ConsumerMachine) expectIncoming() {
	m.move.incoming = m.move.incoming.minus(m.granted)
	incoming := m.byName(m.move.incoming)
	m.coming, m.prefetchStale = incoming.minus(m.announced).filter(m.mayCome), true
	if p := &m.preparation; m.cfg.Prepares {
		p.wanted = p.wanted.and(m.assigned.minus(m.announced)).plus(m.coming)
	}
}

// heartbeatDelay is the time from the last heartbeat to the next.
func (m *ConsumerMachine) heartbeatDelay() Time {
	v, d := &m.move, min(m.interval, m.cfg.Heartbeat)
	if m.generation == strategy.NoGeneration {
		return 0
	}

	if v.outdatedAt > 0 {
		d = min(d, max(minOutdatedDelay, (m.acceptedAt-v.outdatedAt)/4))
	}
	if len(v.incoming) > 0 && len(m.unreleased) == 0 {
		early, late := min((v.due-m.acceptedAt)/8, maxEarlyDelay), v.heartbeatDelay+(m.acceptedAt-v.until)/10
		d = min(d, max(v.heartbeatDelay, early, late))
	}
	return d
}
