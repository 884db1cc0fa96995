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

	// The broker grants a partition only in a heartbeat response, so a member
	// that expects one sends a heartbeat every minIncomingDelay. If many
	// members wait, each adds delayPerReceiver to the interval. That limits the
	// whole group to 500 such heartbeats a second.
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
	// readyDescribePause replaces describePause once the next owners know of
	// the move, unless the member also expects partitions. Only a change of the
	// group can then alter the time of the revocation.
	readyDescribePause = time.Second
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

// A move holds the member's state for pending hand-overs, in three parts: the
// describe requests, the outgoing partitions and the incoming ones. The fields
// describeAt, holdUntil and readyIn are 0 while the member retains no
// partitions. The fields due, until and heartbeatDelay count only while
// incoming has some.
type move struct {
	describeNow    bool // describe the group as soon as possible
	describeAt     Time // when to describe the group next, or 0
	afterHeartbeat bool // the last request was a heartbeat, so a describe request may go first
	failed         bool // the last describe request failed
	pausedUntil    Time // earliest time for the next describe request
	outdatedAt     Time // when the member began to wait for a new target assignment, or 0

	holdUntil Time  // when the member revokes its outgoing partitions
	readyIn   int32 // the epoch in which all next owners know of the move, or 0

	incoming       set  // partitions expected from other members, by topic id
	due, until     Time // the period in which incoming partitions should arrive
	heartbeatDelay Time // heartbeat interval while incoming partitions are expected
}

// newMemberID returns a UUID in Kafka's usual form. Its first bit is 0, so that
// it never begins with a dash. With hand-overs, peerPrefix replaces its
// beginning.
func newMemberID(cfg *Config) string {
	random := rand.NewPCG(cfg.Seed, 0)
	id := base64.RawURLEncoding.EncodeToString(
		binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, random.Uint64()>>1), random.Uint64()))
	if cfg.HandOver {
		return peerPrefix + id[len(peerPrefix):]
	}
	return id
}

// isPeer reports whether another member takes part in hand-overs. A static
// member that has left is still listed, with a negative epoch, but does
// nothing.
func isPeer(d *wire.DescribedMember) bool {
	return strings.HasPrefix(d.ID, peerPrefix) && len(d.ID) == peerIDSize && d.Epoch >= wire.JoinEpoch
}

// mayDescribe reports whether hand-overs are enabled and not paused.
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
	case v.failed && (m.urgent || m.unacked):
		// A heartbeat is due or unanswered, and must succeed before the retry.
		// Otherwise a dead coordinator would fail both requests, and pause the
		// hand-overs.
	case m.maySendToGroup() && (v.describeNow || v.describeAt > 0 && m.now >= v.describeAt):
		v.describeNow, v.describeAt = false, 0
		m.sendToGroup(wire.ConsumerDescribe{Group: m.cfg.Group})
	}
}

// handleDescribe applies the response to a hand-over's describe request.
func (m *ConsumerMachine) handleDescribe(r *wire.ConsumerDescribeReply) {
	defer m.throttle(r.Throttle)

	self := slices.IndexFunc(r.Members, func(d wire.DescribedMember) bool { return d.ID == m.memberID })

	// The broker copies a static member's rack to its next instance, and a
	// heartbeat cannot clear it. So the member can only warn.
	if self >= 0 && m.cfg.Rack == "" && r.Members[self].Rack != "" && !m.rackReported {
		m.rackReported = true
		m.out.Trouble = append(m.out.Trouble, fmt.Errorf("the broker keeps the rack %q of this instance id's "+
			"previous member; set Rack, or restart once with LeaveOnClose set to LeaveAlways", r.Members[self].Rack))
	}

	switch {
	case m.state == Leaving:
		// Its hand-over has ended.
	case r.Code.Kind() == wire.Moved || r.Code.Kind() == wire.Transient:
		m.describeFailed(r.Code)
	case r.Code == wire.GroupIDNotFound || r.Code == wire.None && self < 0:
		m.urgent = true // the member was removed
	case r.Code != wire.None || budgetShare(r) > 1:
		// The broker refuses the request, or the group is too large for every
		// member to describe it in each epoch. Neither changes soon.
		pause := min(max(budgetShare(r), 1)*float64(describeRetry), float64(maxDescribeRetry))
		m.pauseHandOvers(Time(pause), Plain{Code: r.Code, Members: len(r.Members), Bytes: r.Bytes})
	default:
		m.move.failed = false
		m.followGroup(r, &r.Members[self])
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

// pauseHandOvers disables the member's hand-overs for the given time. Resetting
// m.move also ends the hold of retained partitions, and the prefetching.
func (m *ConsumerMachine) pauseHandOvers(pause Time, why Plain) {
	m.move, m.out.Plain = move{pausedUntil: m.now + pause}, &why
	m.expectIncoming()
}

// followGroup updates the pending hand-overs from a description of the group,
// in which self is this member.
func (m *ConsumerMachine) followGroup(reply *wire.ConsumerDescribeReply, self *wire.DescribedMember) {
	group := m.summarize(reply, self)
	m.hasPeers = group.peers > 0
	m.trackIncoming(&group)
	m.trackOutdatedTarget(group.outdated)

	// A heartbeat would bring a free partition or the new epoch right now. The
	// broker grants neither while the member has partitions to release.
	if len(m.unreleased) == 0 && (group.free || self.Epoch < reply.AssignmentEpoch) {
		m.urgent = true
	}

	if len(m.retained) > 0 {
		m.adjustHold(&group, reply.AssignmentEpoch)
		m.move.describeAt = m.now + m.describeDelay(reply)
	}
}

// A groupSummary is what a description of the group means for this member's
// hand-overs. A missing partition is in the member's target, but not yet in its
// assignment.
type groupSummary struct {
	fromPeers set  // missing partitions that a peer owns, by topic id
	ownerless set  // missing partitions for which the broker shows no owner, by topic id
	free      bool // the ownerless partitions exist, and no member is still revoking them
	outdated  bool // the group has changed, and the broker has yet to compute the new targets

	peers      int
	receivers  int // peers that wait for any partition
	nextOwners int // peers that wait for a partition of this member
	unaware    int // next owners that have not reached the targets' epoch, and so do not know of the move
}

// summarize compares this member's partitions with those of the other members.
func (m *ConsumerMachine) summarize(reply *wire.ConsumerDescribeReply, self *wire.DescribedMember) groupSummary {
	missing := byID(self.Target).minus(m.granted).minus(m.unreleased)
	group := groupSummary{ownerless: missing, outdated: reply.Epoch > reply.AssignmentEpoch}

	anyBehind := false
	for i := range reply.Members {
		other := &reply.Members[i]
		if other == self {
			continue
		}

		owned := byID(other.Owned)
		group.ownerless = group.ownerless.minus(owned)
		behind := other.Epoch < reply.AssignmentEpoch
		anyBehind = anyBehind || behind
		if !isPeer(other) {
			continue // it neither delays a revocation nor prefetches
		}

		target := byID(other.Target)
		group.peers++
		group.fromPeers = group.fromPeers.plus(missing.and(owned))
		if len(target.minus(owned)) > 0 {
			group.receivers++
		}
		if len(target.and(m.unreleased)) > 0 {
			group.nextOwners++
			if behind {
				group.unaware++
			}
		}
	}

	// Kafka 4.0 shows no owner for a partition that is being revoked, so an
	// ownerless partition need not be free. It is free if every member has the
	// targets' epoch, because a member keeps its old epoch until it has
	// revoked. It is also free if this broker does show owners during a
	// revocation, which the member can tell from its own unreleased partitions.
	showsRevoking := len(m.unreleased.and(byID(self.Owned))) > 0
	group.free = len(group.ownerless) > 0 && (!anyBehind || showsRevoking)
	return group
}

// trackIncoming records which partitions the member expects from peers, and
// when. The member prefetches them, and sends frequent heartbeats until the
// broker grants them.
func (m *ConsumerMachine) trackIncoming(group *groupSummary) {
	pending := &m.move

	// An ownerless partition may be one that a peer is revoking. Without peers
	// no new hand-over can have begun, but one from a peer that has just left
	// is still expected.
	ownerless := group.ownerless
	if group.peers == 0 {
		ownerless = ownerless.and(pending.incoming)
	}

	// The owners keep the partitions for HoldAfter once this member knows of
	// the move, so a wait that is under way keeps its due time. No wait is
	// under way while the member has partitions to release, because the broker
	// grants none before that.
	if len(pending.incoming) == 0 || len(m.unreleased) > 0 {
		pending.due = m.now + m.cfg.HoldAfter
	}

	pending.incoming = group.fromPeers.plus(ownerless)
	pending.until = m.now + m.peerTimeout()
	pending.heartbeatDelay = max(minIncomingDelay, delayPerReceiver*Time(group.receivers+1))
	m.expectIncoming()
}

// trackOutdatedTarget records whether the member waits for the broker to
// compute new targets. Only a heartbeat makes the broker start on that, so a
// waiting member sends more of them. Only two kinds of member wait: one that
// has no partitions, and one that retains partitions until their next owners
// are known.
func (m *ConsumerMachine) trackOutdatedTarget(outdated bool) {
	waits := outdated && (len(m.granted) == 0 || len(m.retained) > 0)
	if !waits {
		m.move.outdatedAt = 0
	} else if m.move.outdatedAt == 0 {
		m.move.outdatedAt = max(m.now, 1) // 0 means that the member does not wait
	}
}

// adjustHold decides how long the member keeps processing its outgoing
// partitions. The epoch is that of the targets. Outdated targets may not name
// the next owners yet, so they neither end the hold nor start HoldAfter.
func (m *ConsumerMachine) adjustHold(group *groupSummary, epoch int32) {
	pending := &m.move
	switch {
	case group.free:
		// The broker grants nothing until the member has revoked, so the hold
		// would keep the free partitions idle.
		pending.holdUntil = m.now
	case group.peers == 0, group.nextOwners == 0 && !group.outdated:
		// No peer gets the partitions, so nobody would use the time to
		// prefetch.
		pending.holdUntil = m.now
	case group.unaware == 0 && !group.outdated:
		// All next owners know of the move. Their time to prepare starts once
		// per epoch, or each description would postpone the revocation again.
		if pending.readyIn != epoch {
			pending.readyIn = epoch
			pending.holdUntil = m.holdDeadline(m.cfg.HoldAfter)
		}
	case pending.readyIn > 0:
		// The group has changed since the next owners knew of the move. The
		// partitions may now go to others, which must learn of it first.
		pending.readyIn = 0
		pending.holdUntil = m.holdDeadline(m.peerTimeout())
	}
}

// describeDelay returns the time until the next describe request of a member
// that retains partitions. That member keeps describing the group, as the
// targets may change again.
func (m *ConsumerMachine) describeDelay(last *wire.ConsumerDescribeReply) Time {
	delay := max(describePause, Time(budgetShare(last)*float64(time.Second)))
	if m.move.readyIn > 0 && len(m.move.incoming) == 0 {
		return max(delay, readyDescribePause)
	}
	return delay
}

// peerTimeout is how long to wait for the other member of a hand-over.
func (m *ConsumerMachine) peerTimeout() Time { return m.interval + noticeSlack + m.cfg.HoldAfter }

// retain keeps processing the partitions that the broker has taken back, until
// their next owners know of the move. Given is the new assignment.
func (m *ConsumerMachine) retain(taken, given set) {
	if len(taken) > 0 && m.mayDescribe() {
		m.retained = m.retained.plus(taken)
		m.move.describeNow = true
		m.move.readyIn = 0
		m.move.holdUntil = m.holdDeadline(m.peerTimeout())
	}

	// A retained partition must be one that heartbeats still list as owned, or
	// another member could get it. Partitions of deleted or unsubscribed topics
	// are revoked at once.
	m.retained = m.retained.minus(given).and(m.byName(m.unreleased)).filter(m.mayCome)
}

// holdDeadline returns the end of a hold that lasts for d. [Config.MaxHold]
// caps it, so that the revocation still fits into the rebalance timeout.
func (m *ConsumerMachine) holdDeadline(d Time) Time {
	return min(m.now+d, m.rebalanceFrom+m.cfg.MaxHold)
}

// endHoldIfDue lets the outgoing partitions be revoked once holdUntil has
// passed. With none left, the member has no reason to keep describing the
// group.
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
// A granted partition is no longer incoming, but its preparation goes on until
// its Assign callback begins.
func (m *ConsumerMachine) expectIncoming() {
	m.move.incoming = m.move.incoming.minus(m.granted)
	incoming := m.byName(m.move.incoming)
	m.coming, m.prefetchStale = incoming.minus(m.announced).filter(m.mayCome), true
	if p := &m.preparation; m.cfg.Prepares {
		p.wanted = p.wanted.and(m.assigned.minus(m.announced)).plus(m.coming)
	}
}

// heartbeatDelay returns the time from the last successful heartbeat
// (m.acceptedAt) to the next. It is shorter than the usual interval while the
// member waits for something that only a heartbeat brings.
func (m *ConsumerMachine) heartbeatDelay() Time {
	v, d := &m.move, min(m.interval, m.cfg.Heartbeat)

	// A join waits only for its backoff.
	if m.generation == strategy.NoGeneration {
		return 0
	}

	// The broker has yet to compute the targets. The delay is a quarter of the
	// wait so far, so a slow broker gets ever fewer requests.
	if v.outdatedAt > 0 {
		d = min(d, max(minOutdatedDelay, (m.acceptedAt-v.outdatedAt)/4))
	}

	// An incoming partition is idle from its release until this member's next
	// heartbeat. So the delay shrinks as v.due approaches, and is shortest from
	// then to v.until. After that the owner may be stuck, and the delay grows
	// by a tenth of the lateness. The broker grants nothing while this member
	// has partitions to release.
	if len(v.incoming) > 0 && len(m.unreleased) == 0 {
		early, late := min((v.due-m.acceptedAt)/8, maxEarlyDelay), v.heartbeatDelay+(m.acceptedAt-v.until)/10
		d = min(d, max(v.heartbeatDelay, early, late))
	}
	return d
}
