package membership

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// ErrBrokerAssigns is the error for an input that needs a client-side assignor.
var ErrBrokerAssigns = errors.New("membership: the broker assigns the partitions")

// A ConsumerMachine is a member of the consumer protocol (KIP-848). Its epoch
// takes the place of the generation. It is not safe for concurrent use.
//
// Only one heartbeat or describe request is in flight at a time, on the [Group]
// connection. Each response is therefore newer than the previous response.
//
// The sets granted and unreleased are disjoint, and only a successful heartbeat
// adds to them. The broker gives none of their partitions to another member.
// m.assigned has those of granted whose topic is in the metadata, except during
// a shutdown or while metadataBy is set.
type ConsumerMachine struct {
	member

	// The next two sets identify topics by id, as the broker does; see byID.
	granted    set // partitions that the broker allows the member to own
	unreleased set // partitions that the broker has revoked and the member has yet to release

	denied         []string          // subscribed topics that the user may not describe
	matched        []string          // subscribed topics that only a pattern selects
	acked          *wire.MemberState // the state sent in the last successful heartbeat
	unacked        bool              // the broker may have applied a heartbeat whose response has not arrived
	unackedSince   Time              // earliest time at which a heartbeat may have started the rebalance timeout
	repeated       bool              // the last heartbeat repeated an unacked one
	acceptedAt     Time              // time of the last successful heartbeat response
	urgent         bool              // the next heartbeat does not wait for its interval
	interval       Time              // the broker's heartbeat interval
	inGroup        bool              // the broker may know the member id
	leaveFirst     int32             // if not 0, the member must leave with this epoch before it joins
	fullUntil      Time              // until this time, the broker may still apply an abandoned heartbeat
	throttledUntil Time              // time until which the broker throttles the member
	refusedAt      Time              // when the broker began to refuse joins, or 0
	refreshAt      Time              // earliest time for the next metadata refresh
	metadataBy     Time              // deadline for the metadata that the assignment waits for, or 0

	reported *Assigned // the last Output.Assigned
	move     move
	deferred deferral
	regex    regexSubscription

	unreadAt     Time  // when the broker first assigned a partition of an unknown topic, or 0
	unread       error // set once an assigned topic has been unknown for too long
	rackReported bool
}

// brokerChanged is the reason of a rebalance that the member did not cause.
var brokerChanged = Reason{rejoin.GroupRebalances, "the broker changed the assignment"}

// NewConsumer returns a member in state [Down]. Its heartbeats follow the
// broker's interval, unless [Config.Heartbeat] is shorter.
func NewConsumer(cfg Config) (*ConsumerMachine, error) {
	// The classic default of 3 s would shorten the broker's usual interval.
	cfg.Heartbeat = cmp.Or(cfg.Heartbeat, cmp.Or(cfg.Session, defaultSession)/3)
	if err := cfg.setDefaults(); err != nil {
		return nil, err
	}
	cfg.MaxHold = cmp.Or(cfg.MaxHold, cfg.Rebalance/3)

	m := &ConsumerMachine{interval: cfg.Heartbeat}
	m.init(cfg, m)

	// The end of the rebalance timeout is kept for the heartbeat that releases
	// revoked partitions.
	m.releaseTime = min(cfg.Rebalance/10, maxReleaseTime)

	// Under this protocol, the member chooses its own id.
	m.memberID, m.node = newMemberID(&cfg), -1
	return m, nil
}

// Step applies an input at time now, and returns the actions to take. It
// expires overdue requests, applies the input, checks the timers, and then
// emits the callbacks and requests that are due.
func (m *ConsumerMachine) Step(now Time, in Input) Output {
	// A reason explains one assignment. The event loop has reported it by now.
	if m.out.Assigned != nil {
		m.reason = brokerChanged
	}
	m.now = max(m.now, now)
	m.out = Output{}

	if m.state != Ended {
		// A slow describe request is handled before m.expire, which would take
		// it for the loss of the coordinator.
		if m.describing() && m.now >= m.inFlight[slotGroup].deadline {
			m.abandonDescribe(wire.RequestTimedOut)
			if d, ok := in.(Disconnected); ok && d.Lane == Group { // the disconnect reports the timeout handled above
				in = Tick{}
			}
		}
		m.expire()

		// The input comes before the session check, because a response may
		// extend the session.
		m.handleInput(in)
		m.expireMembership()
		if m.metadataBy > 0 && m.now >= m.metadataBy {
			// The metadata refresh is overdue, so the assignment applies
			// without it.
			m.metadataBy = 0
			m.resolve()
		}

		// These may change the subscription, so they precede the heartbeat that
		// settle sends. See consumer_subscription.go for deferrals and regexes.
		m.followDeferral()
		m.checkUnread()
		m.followRegex()
		m.settle()

		m.reportAssignment()
		m.emitPrefetch()
		m.emitPrepare()

		// Until the broker has the empty subscription, it may grant partitions
		// again.
		m.out.Drained = m.draining && m.pendingLeave == nil && m.state == Stable && m.unsubscribed() &&
			len(m.granted)+len(m.unreleased)+len(m.announced) == 0
	}

	// The broker removes a member that has not released its partitions within
	// the rebalance timeout.
	var releaseBy Time
	if len(m.unreleased) > 0 {
		releaseBy = m.rebalanceFrom + m.cfg.Rebalance
	}
	m.out.Wake = m.wakeAt(
		releaseBy, m.throttledUntil, m.metadataBy, m.move.holdUntil, m.move.describeAt, m.deferred.wakeAt,
	)
	return m.out
}

// Status returns the member's status.
func (m *ConsumerMachine) Status() Status {
	s := m.status(strategy.ProtocolCooperative)
	s.Problem = cmp.Or(m.unread, m.deferred.problem())
	s.Deferring = len(m.deferred.topics) > 0
	s.ByBroker = m.state == Stable && !s.Deferring
	s.ByRegex = m.activeRegex() != "" && m.regexStated()
	return s
}

// Describe renders the member on one line, for logs and failures.
func (m *ConsumerMachine) Describe() string { return m.describe(m.move.holdUntil) }

// handleInput passes an input to its handler. Most handlers only update fields,
// from which settle then derives the callbacks and requests.
func (m *ConsumerMachine) handleInput(in Input) {
	switch in := in.(type) {
	case Start:
		if m.state == Down {
			m.becomeDiscovering(Reason{rejoin.FirstJoin, "joining for the first time"})
		}

	case Subscribe:
		// The next heartbeat carries the changes. setRegex compares with the
		// old topics, so it comes before setTopics.
		m.deferTopics(in.Unstarted)
		m.setRegex(&in)
		m.denied = in.Denied
		m.matched = in.Matched
		if m.setTopics(in) {
			m.setReason(Reason{rejoin.Subscribed, "the subscription changed"})
		}
		if in.Known != nil {
			m.setKnown(in.Known)
			m.metadataBy = 0
		}
		m.resolve()
	case Metadata:
		// The broker assigns by topic id, so new metadata may make more of its
		// assignment usable.
		m.setKnown(in.Topics)
		m.metadataBy = 0
		m.resolve()

	case Capacity:
		// The broker knows no capacities. Only 0 can be expressed, by
		// subscribing to nothing.
		if in.To > 1 {
			m.out.Refused = ErrBrokerAssigns
		} else {
			m.setDraining(in.To == 0, Reason{rejoin.Draining, "the capacity changed"})
		}
	case Drain:
		m.setDraining(true, Reason{rejoin.Draining, "draining"})
	case Labels, Rejoin:
		m.out.Refused = ErrBrokerAssigns

	case Replied:
		m.handleReply(in)
	case Disconnected:
		// A failed describe request does not show that the coordinator is gone.
		// Only a heartbeat decides that.
		if in.Lane == Group && m.describing() {
			m.abandonDescribe(wire.NetworkException)
		} else {
			m.handleDisconnect(in.Lane)
		}

	case Reserve:
		m.reserve(sorted(slices.Clone(in.Partitions)))
	case Tick, UserData, OutdatedUserData, PatternRefreshed, Nudged, Prepared, StopWaiting, Health:
		// Step checks the timers. The other inputs matter only to the classic
		// protocol.
	default:
		m.handleCommonInput(in)
	}
}

// handleReply dispatches a response to its handler, unless its request was
// abandoned. Hand-overs describe the group, and so does a new member that
// defers subscribing to topics. Each gets the responses to its own requests.
func (m *ConsumerMachine) handleReply(in Replied) {
	f := m.takeInFlight(in.ID)
	if f == nil {
		return
	}

	switch body := in.Body.(type) {
	case wire.FindCoordinatorReply:
		m.handleFindCoordinator(body)
	case wire.ConsumerHeartbeatReply:
		m.handleHeartbeat(f, &body)
	case wire.ConsumerDescribeReply:
		if m.deferred.describing {
			m.handleDeferralDescribe(&body)
		} else {
			m.handleDescribe(&body)
		}
	case wire.CommitReply:
		m.handleCommit(f, body.Codes)
	default:
		panic(fmt.Sprintf("membership: reply %T", in.Body))
	}
}

// settle emits all callbacks and requests that are due. It repeats while one of
// its steps has changed the partitions, as a callback may then be due.
func (m *ConsumerMachine) settle() {
	for again := true; again; again = m.callbacks.unsettled {
		// A hold delays the revocation of partitions for their hand-over.
		m.endHoldIfDue()
		m.advanceLastHandOver()
		m.reconcile()
		m.pumpCommits() // runs first, as it may complete the commits that a revocation waits for
		switch m.state {
		case Discovering, Rediscovering:
			m.locate()
		case Joining, Stable:
			// These requests share a connection, so the first one that is due
			// gets it. A new member's check on which topics to defer comes
			// first, as it decides which topics the join names.
			if m.describeForDeferral() {
				break
			}
			if m.move.afterHeartbeat { // alternate with heartbeats, so that throttling cannot starve describes
				m.describeGroup()
			}
			m.maybeHeartbeat()
			m.describeGroup()
		case Leaving:
			m.advanceLeaving()
		default:
		}
	}
}

// handleFindCoordinator resumes heartbeats once the coordinator is known. A
// member that has kept its epoch goes on without joining again.
func (m *ConsumerMachine) handleFindCoordinator(r wire.FindCoordinatorReply) {
	if !m.applyCoordinator(r) {
		return
	}

	// The session has kept running during the lookup, so a heartbeat is due.
	m.urgent = true
	switch m.state {
	case Discovering:
		m.state = Joining
	case Rediscovering:
		m.state = Stable
	default:
	}
}

// setReason records the reason for the next assignment. A member that is
// joining keeps the reason for its join.
func (m *ConsumerMachine) setReason(r Reason) {
	if m.generation != strategy.NoGeneration {
		m.reason = r
	}
}

// setDraining drains the member by subscribing to nothing, or ends that. A
// member that is shutting down ignores it, so that it gets no new partitions.
func (m *ConsumerMachine) setDraining(to bool, why Reason) {
	if m.draining != to && m.pendingLeave == nil && m.state != Leaving {
		m.draining = to
		m.setReason(why)
	}
}

// resolve applies the broker's assignment, except for partitions whose topic id
// is not in the member's metadata. It does nothing for a leaving member, or
// while a refresh is checking whether a revoked topic was deleted.
func (m *ConsumerMachine) resolve() {
	if m.state == Leaving || m.metadataBy > 0 {
		return
	}

	given := m.byName(m.granted)
	m.retain(m.retainable(m.assigned.minus(given)), given)
	m.assign(given)
	m.expectIncoming()
}

// checkUnread reports a problem if the broker has assigned partitions of a
// topic id that is missing from the member's metadata. Nobody reads those
// partitions, although the group looks healthy. It first waits two heartbeat
// intervals for the metadata to catch up, and reports the problem once.
func (m *ConsumerMachine) checkUnread() {
	switch {
	case len(m.assigned) >= len(m.granted) || m.state == Leaving:
		m.unreadAt, m.unread = 0, nil
	case m.unreadAt == 0:
		m.unreadAt = max(m.now, 1)
	case m.unread == nil && m.now >= m.unreadAt+2*m.interval+noticeSlack:
		for _, t := range toWire(m.granted) {
			if !slices.ContainsFunc(m.known, func(k TopicCount) bool { return k.ID == t.ID }) {
				m.unread = fmt.Errorf("the broker assigned partitions of the topic with id %s, which this member does "+
					"not read: it has not subscribed to that topic, or gets no metadata for it",
					base64.RawURLEncoding.EncodeToString(t.ID[:]))
				m.out.Trouble = append(m.out.Trouble, m.unread)
				// Stop sending the pattern as a regex, and subscribe only by
				// name. The broker may have resolved it with another member's
				// ACLs.
				m.regex.dropped = m.regex.text
				break
			}
		}
	}
}

// reportAssignment notifies observers of a new epoch or assignment.
func (m *ConsumerMachine) reportAssignment() {
	last := m.reported
	switch {
	case m.generation == strategy.NoGeneration || m.state == Leaving:
	case last != nil && last.Generation == m.generation && slices.Equal(last.Partitions, m.assigned):
	case last == nil && len(m.assigned) == 0 && m.awaitsTarget():
		// A new member's first assignment is empty while others still own its
		// target. The report waits until the member knows whether partitions
		// are coming, or observers would take it for one that stays idle.
	default:
		m.reported = &Assigned{
			Generation: m.generation, Protocol: cmp.Or(m.cfg.ServerAssignor, "broker"), Partitions: m.assigned,
			Topics: m.topics,
		}
		m.out.Assigned = m.reported
	}
}

// handleCommit applies the response to a commit, and reacts to an error that
// concerns the whole request. Its offsets stay pending, and are retried unless
// the membership ends.
func (m *ConsumerMachine) handleCommit(f *inFlightRequest, codes []wire.Code) {
	// A group that no longer exists does not know the member either. The code
	// would otherwise fail only the offsets.
	if slices.Contains(codes, wire.GroupIDNotFound) {
		codes = slices.Repeat([]wire.Code{wire.UnknownMemberID}, len(codes))
	}

	switch code := m.applyCommitCodes(f, codes); {
	case code == wire.None, code.Kind() == wire.Transient:
	case code == wire.UnknownMemberID:
		m.rejoin(code, Reason{rejoin.UnknownMember, "commit refused: the group does not know the member"})
	case code.Kind() == wire.Moved:
		m.loseCoordinator()
	case code.Kind() == wire.Final:
		m.fail(code)
	case f.generation != m.generation: // a heartbeat response changed the epoch after the commit was sent
		m.commits.sendAt = m.now
	default: // the next heartbeat response has the new epoch
		m.urgent = true
	}
}

// byID converts list to a set whose Topic fields hold topic ids instead of
// names.
func byID(list []wire.TopicPartitions) set {
	var s set
	for _, t := range list {
		id := string(t.ID[:])
		for _, p := range t.Partitions {
			s = append(s, strategy.TopicPartition{Topic: id, Partition: p})
		}
	}
	return sorted(s)
}

// toWire reverses byID.
func toWire(s set) []wire.TopicPartitions {
	var list []wire.TopicPartitions
	for _, t := range s.lists() {
		list = append(list, wire.TopicPartitions{ID: [16]byte([]byte(t.Topic)), Partitions: t.Partitions})
	}
	return list
}

// byName replaces the topic ids in s with names. It drops the partitions of
// unknown topics.
func (m *ConsumerMachine) byName(s set) set {
	if len(s) == 0 {
		return nil
	}

	names := make(map[string]string, len(m.known))
	for _, t := range m.known {
		names[string(t.ID[:])] = t.Topic
	}

	var named set
	for _, p := range s {
		if name, ok := names[p.Topic]; ok {
			named = append(named, strategy.TopicPartition{Topic: name, Partition: p.Partition})
		}
	}
	return sorted(named)
}
