package membership

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// m.acked is the state in the last successful heartbeat. m.unacked says that
// the broker may have applied a later heartbeat.

const (
	// conversionPatience is how long a member retries joining a classic group
	// that refuses conversion to the consumer protocol. A group of assignkit
	// members refuses briefly during each hand-over.
	conversionPatience = 10 * time.Second
	// refreshPause is the least time between metadata refreshes for topic ids.
	refreshPause = time.Second
	// maxReleaseTime allows for a request in flight, the heartbeat that
	// releases partitions, and a retransmission. It is below the usual
	// heartbeat interval, so an OnAssign that uses its whole deadline leaves
	// the next revocation time.
	maxReleaseTime = 2 * time.Second
)

// maybeHeartbeat sends a heartbeat if one is due, or if the member's state has
// changed.
func (m *ConsumerMachine) maybeHeartbeat() {
	m.heartbeatAt = m.acceptedAt + m.heartbeatDelay()
	if !m.maySendToGroup() {
		return
	}

	// The broker may still have the member's previous membership, which must
	// end before the next join.
	if m.leaveFirst != 0 {
		m.sendLeave(m.leaveFirst)
		return
	}

	// A release or a new subscription does not wait for the interval. While
	// m.metadataBy is set, the member has yet to apply the revocation; see
	// suspectDeletion.
	topics := m.subscription()
	releases := len(m.unreleased) > 0 && m.metadataBy == 0 && m.released()
	if !m.urgent && !m.unacked && !releases && m.now < m.heartbeatAt &&
		m.acked != nil && slices.Equal(topics, m.acked.Topics) && m.regexStated() {
		return
	}

	// The broker reassigns a revoked partition as soon as a heartbeat omits it.
	// The list of owned partitions therefore includes partitions whose Assign
	// callback has not begun.
	owned := m.granted
	if !releases {
		owned = owned.plus(m.unreleased)
	}
	request := wire.ConsumerHeartbeat{
		Group: m.cfg.Group, MemberID: m.memberID, InstanceID: m.cfg.InstanceID,
		Epoch: max(m.generation, wire.JoinEpoch),
		State: &wire.MemberState{
			Rack: m.cfg.Rack, Assignor: m.cfg.ServerAssignor, Rebalance: m.cfg.Rebalance,
			Topics: topics, Regex: m.activeRegex(), Owned: toWire(owned),
		},
	}

	m.repeated = m.unacked
	switch {
	case m.unacked:
		// The broker may have applied the previous heartbeat, or may still
		// apply it. Only a heartbeat with all fields set gets a response that
		// shows the resulting assignment.
		m.inGroup = true
		m.fullUntil = m.now + m.cfg.Session
	case m.now >= m.fullUntil && reflect.DeepEqual(request.State, m.acked):
		// The broker takes omitted fields as unchanged. Until fullUntil they
		// are all sent, as an abandoned heartbeat may still change them.
		request.State = nil
		fallthrough
	default:
		m.unacked = true
		m.unackedSince = m.now
	}

	m.urgent = false
	m.sendToGroup(request)
}

// maySendToGroup reports whether a heartbeat or describe request may be sent:
// the coordinator is known, no such request is in flight, and neither a backoff
// nor throttling applies.
func (m *ConsumerMachine) maySendToGroup() bool {
	return m.node >= 0 && m.inFlight[slotGroup] == nil && m.now >= max(m.retryAt, m.throttledUntil)
}

// sendToGroup sends a heartbeat or describe request. A timeout of at most half
// the session leaves time to find another coordinator. A describe request gets
// less, as heartbeats wait behind it.
func (m *ConsumerMachine) sendToGroup(request wire.Request) {
	timeout := min(m.cfg.Request, m.cfg.Session/2)
	_, m.move.afterHeartbeat = request.(wire.ConsumerHeartbeat)
	if !m.move.afterHeartbeat {
		timeout = min(timeout, describeTimeout)
	}
	m.send(slotGroup, Group, m.generation, timeout, request)
}

// subscription returns the topic names to send in heartbeats. It omits topics
// that the user may not describe, because the broker would refuse the whole
// heartbeat. It also omits topics that a new member leaves to running members
// at first, and new topics that the regex covers; see consumer_subscription.go.
// A member that lingers at shutdown (linger.go) names even those new topics
// whose partitions it wants to commit.
func (m *ConsumerMachine) subscription() []string {
	// A draining member subscribes to nothing, unless it lingers.
	if m.draining {
		return m.linger.topics
	}
	if len(m.denied)+len(m.deferred.topics)+len(m.regex.implied) == 0 {
		return m.topics
	}
	return slices.DeleteFunc(slices.Clone(m.topics), func(t string) bool {
		return slices.Contains(m.denied, t) || contains(m.deferred.topics, t) ||
			m.regex.implied[t] > 0 && !contains(m.linger.topics, t)
	})
}

// unsubscribed reports whether the broker has acknowledged an empty
// subscription.
func (m *ConsumerMachine) unsubscribed() bool {
	return m.acked != nil && len(m.acked.Topics) == 0 && m.acked.Regex == ""
}

// handleHeartbeat applies the response to a heartbeat. Joining and leaving are
// heartbeats too: a join has epoch 0, and a request to leave a negative one.
func (m *ConsumerMachine) handleHeartbeat(f *inFlightRequest, r *wire.ConsumerHeartbeatReply) {
	request := f.body.(wire.ConsumerHeartbeat)
	if request.Epoch >= wire.JoinEpoch {
		m.noteUnapplied(f.sent, r.Code)
	}

	switch {
	case r.Code.Kind() == wire.Moved:
		m.loseCoordinator()
	case r.Code.Kind() == wire.Transient:
		m.retry()
	case request.Epoch < wire.JoinEpoch:
		// Another request to leave would get the same response.
		m.markLeft()
		m.recordLeaveCode(r.Code)
	case r.Code != wire.None:
		m.handleHeartbeatError(r, request.Epoch == wire.JoinEpoch)
	default:
		if request.State != nil {
			m.acked = request.State
		}

		// The broker renewed the session some time after the sending. Counting
		// from the sending makes the member stop before the broker removes it.
		m.contact, m.confirmed = f.sent, f.sent
		m.applyHeartbeat(r)
	}

	m.throttle(r.Throttle)
}

// noteUnapplied records that the broker did not apply a heartbeat, if the error
// code proves that. The rebalance timeout would otherwise count from that
// heartbeat, and after a long outage the first revocation would be overdue on
// arrival. NOT_COORDINATOR and COORDINATOR_NOT_AVAILABLE prove nothing, because
// the broker also returns them after a write whose outcome is unknown.
func (m *ConsumerMachine) noteUnapplied(sent Time, code wire.Code) {
	if code != wire.CoordinatorLoading && code != wire.TopicAuthorizationFailed {
		return
	}

	// An earlier heartbeat is still in doubt if this one repeated it. As after
	// any error, the retry does not wait for the interval, and has all fields
	// set.
	m.unacked = m.repeated
	m.urgent = true
	m.fullUntil = m.now + m.cfg.Session
	if code == wire.CoordinatorLoading { // loading the group restarts its rebalance timeouts
		m.unackedSince, m.rebalanceFrom = sent, sent
	}
}

// throttle delays the next heartbeat or describe request by d. The limit of a
// third of the session timeout keeps throttling from costing the member its
// partitions.
func (m *ConsumerMachine) throttle(d time.Duration) {
	m.throttledUntil = m.now + min(d, m.cfg.Session/3)
}

// applyHeartbeat applies a successful heartbeat. It shows that the broker knows
// the member and its state, so it ends all doubts and backoffs. A joining
// member is then in the group.
func (m *ConsumerMachine) applyHeartbeat(reply *wire.ConsumerHeartbeatReply) {
	m.unacked = false
	m.inGroup = true
	m.acceptedAt = m.now
	m.attempt = 0
	m.refusedAt = 0
	if reply.Interval > 0 {
		m.interval = reply.Interval
	}
	if m.state == Joining {
		m.state = Stable
	}

	if reply.Epoch != m.generation {
		m.enterEpoch(reply.Epoch)
	}
	m.applyGrant(reply.Assignment)
}

// enterEpoch switches to the member epoch of a heartbeat response.
func (m *ConsumerMachine) enterEpoch(epoch int32) {
	// The cause of the new epoch may be that another member has found a new
	// topic, for which this member must look too. A member that has just joined
	// or that gives up its partitions has no need to.
	m.out.RefreshPattern = m.generation != strategy.NoGeneration && m.cfg.RefreshWait > 0 &&
		!m.draining && m.state != Leaving
	m.generation = epoch

	// Commits that were refused for a stale epoch can succeed now.
	m.commits.sendAt = m.now
	m.commits.tries = 0

	// A new epoch may have a new target assignment, which only a describe
	// request shows. Hand-overs depend on it; see consumer_handover.go.
	m.move.describeNow = true
	m.move.outdatedAt = 0
}

// applyGrant applies the assignment of a successful heartbeat. It is nil if the
// response omits an unchanged assignment.
func (m *ConsumerMachine) applyGrant(assignment *[]wire.TopicPartitions) {
	// The member must release each partition that it has listed as owned, and
	// that is no longer granted. The broker's rebalance timeout starts with the
	// heartbeat that first takes one away, and ends once all are released. A
	// change of the subscription may restart it, which the member does not rely
	// on.
	owned := byID(m.acked.Owned)
	if len(m.unreleased.and(owned)) == 0 {
		m.rebalanceFrom = m.unackedSince // no earlier revocation has started the rebalance timeout
	}
	before := m.granted
	if assignment != nil {
		m.granted = byID(*assignment)
	}
	m.unreleased = owned.minus(m.granted)

	if !slices.Equal(before, m.granted) {
		m.suspectDeletion(before)
		m.resolve()
	}

	// The broker may know of a topic or partition that the member's metadata
	// lacks.
	if len(m.assigned) < len(m.granted) || slices.ContainsFunc(m.assigned, m.lacksMetadata) {
		m.refresh()
	}
}

// suspectDeletion delays a revocation until a metadata refresh, if the member
// loses all its partitions of a topic. The topic may have been deleted, and the
// callback must report that to the application. Commits identify topics by
// name, so a commit could also overwrite the offsets of a recreated topic.
func (m *ConsumerMachine) suspectDeletion(before set) {
	// A RefreshWait of 0 disables the wait, and one that is under way is not
	// extended. A draining or leaving member expects to lose whole topics, as
	// does one that has unsubscribed.
	if m.cfg.RefreshWait == 0 || m.metadataBy > 0 || m.draining || m.state == Leaving {
		return
	}

	kept := map[string]bool{}
	for _, p := range m.byName(m.granted) {
		kept[p.Topic] = true
	}

	dropped := func(p strategy.TopicPartition) bool { return !kept[p.Topic] && m.subscribes(p.Topic) }
	if slices.ContainsFunc(m.byName(before), dropped) {
		m.out.Refresh, m.metadataBy = true, m.now+m.cfg.RefreshWait
	}
}

// lacksMetadata reports whether p is missing from the metadata of the
// subscribed topics.
func (m *ConsumerMachine) lacksMetadata(p strategy.TopicPartition) bool { return !m.mayCome(p) }

// refresh requests a metadata refresh, at most once per refreshPause.
func (m *ConsumerMachine) refresh() {
	if m.now >= m.refreshAt && m.state != Leaving {
		m.out.Refresh, m.refreshAt = true, m.now+refreshPause
	}
}

// handleHeartbeatError handles a heartbeat's error that concerns the member and
// not the coordinator. Joining says whether that heartbeat was a join.
func (m *ConsumerMachine) handleHeartbeatError(reply *wire.ConsumerHeartbeatReply, joining bool) {
	var err error = reply.Code
	if reply.Message != "" {
		err = &Refusal{Code: reply.Code, Message: reply.Message}
	}

	// The next heartbeat backs off, whatever the error.
	m.retry()
	switch code := reply.Code; {
	case joining && m.inGroup && (code == wire.FencedMemberEpoch || code == wire.UnreleasedInstanceID):
		// The broker still has this member id, so leave before joining again.
		// It rejects a repeated join from a static member, and on Kafka 4.0
		// from any member.
		m.leaveFirst = m.leaveEpoch(false)
	case code == wire.UnreleasedInstanceID:
		// The previous member with this instance id may have died, so retry for
		// longer than its session lasts.
		m.retryJoin(err, max(m.cfg.Session, defaultSession)*5/4)
	case joining && code == wire.GroupIDNotFound:
		// A classic group refuses its conversion with this code.
		m.retryJoin(err, conversionPatience)
	case code == wire.FencedMemberEpoch:
		m.rejoin(wire.IllegalGeneration,
			Reason{rejoin.OtherGeneration, "heartbeat refused: the member's epoch is fenced"})
	case code == wire.UnknownMemberID || code == wire.GroupIDNotFound:
		m.rejoin(wire.UnknownMemberID,
			Reason{rejoin.UnknownMember, "heartbeat refused: the group does not know the member"})
	case code == wire.InvalidRegularExpression:
		// The member also finds the pattern's topics itself, so it can name
		// them.
		m.regex.dropped = m.regex.text
		m.out.Trouble = append(m.out.Trouble,
			fmt.Errorf("the broker refused the pattern; subscribing by name: %w", err))
	case code == wire.TopicAuthorizationFailed:
		// The refresh finds the denied topics, which later heartbeats omit.
		m.out.Retrying = err
		m.refresh()
	case code.Kind() == wire.Final || code == wire.UnsupportedAssignor || code == wire.InvalidRequest:
		m.fail(err)
	// Rediscover the coordinator after other errors, such as
	// UNKNOWN_SERVER_ERROR. A different coordinator may succeed.
	default:
		m.out.Unexpected = code
		m.loseCoordinator()
	}
}

// A Refusal is an error code with the broker's explanation.
type Refusal struct {
	Code    wire.Code
	Message string
}

func (r *Refusal) Error() string { return fmt.Sprintf("%v: %s", r.Code, r.Message) }

// Unwrap returns the code.
func (r *Refusal) Unwrap() error { return r.Code }

// retryJoin handles a rejected join whose cause may pass. It reports the first
// rejection. Once rejections have lasted for the given time, the member fails
// with err.
func (m *ConsumerMachine) retryJoin(err error, patience Time) {
	// The broker has not admitted the member, so there is nothing to leave.
	m.unacked, m.inGroup = false, false
	switch {
	case m.state == Leaving:
	case m.refusedAt == 0:
		m.refusedAt, m.out.Retrying = max(m.now, 1), err
	case m.now >= m.refusedAt+patience:
		m.fail(err)
	}
}

// expireMembership gives up the partitions as soon as the broker may have
// removed the member and given them to others. The broker does that after the
// session timeout, and if a revocation outlasts the rebalance timeout.
func (m *ConsumerMachine) expireMembership() {
	switch {
	case m.sessionOver():
		m.rejoin(wire.None, Reason{rejoin.SessionExpired, "session expired"})
		m.loseCoordinator()
	case len(m.unreleased) > 0 && m.now >= m.rebalanceFrom+m.cfg.Rebalance:
		m.rejoin(wire.None, Reason{rejoin.SessionExpired, "partitions were not revoked within the rebalance timeout"})
	}
}

// rejoin marks all partitions as lost, and joins again with the same member id.
// A member that the broker no longer knows has nothing to leave first.
func (m *ConsumerMachine) rejoin(code wire.Code, why Reason) {
	m.callbacks.lossCode, m.reason = code, why
	if code == wire.UnknownMemberID {
		m.inGroup, m.unacked = false, false
	} else if m.generation != strategy.NoGeneration {
		// Leave first, or the broker might readmit the member in the epoch in
		// which it lost its partitions. Applications and commits need a new
		// epoch for fencing.
		m.leaveFirst = wire.LeaveEpoch
	}

	m.lose()
	switch m.state {
	case Stable:
		m.state = Joining
	case Rediscovering:
		m.state = Discovering
	default:
	}
}

// lose forgets all that the broker has granted or acknowledged, and marks the
// partitions as lost. A pause of hand-overs goes on, because its cause lies in
// the group and not in this membership.
func (m *ConsumerMachine) lose() {
	if m.inFlight[slotGroup] != nil {
		m.closeLane(Group) // the in-flight request belongs to the old membership
	}

	m.granted = nil
	m.unreleased = nil
	m.acked = nil
	m.reported = nil
	m.move = move{pausedUntil: m.move.pausedUntil}
	m.metadataBy = 0
	m.loseAll()
}
