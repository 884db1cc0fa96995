package membership

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// A Machine is a member of the classic protocol. It is not safe for concurrent
// use.
//
// A JoinGroup response sets round, seen, protocol and leader. The assignment
// then copies round to generation, and completing is true in between. So
// generation is behind round during a sync, and after one that failed, until
// the coordinator refuses a commit for that reason.
type Machine struct {
	member

	// The member's view of the group and its generations.
	joinedWith      []string // the topics of the last JoinGroup
	joinedWithoutID bool     // a static member sent JoinGroup without a member id, and has no response yet
	mayHaveReplaced bool     // the last join may have replaced a previous instance without a rebalance
	inherits        bool     // since the last join, the member leads with the assignment of its previous instance
	lostGeneration  int32    // last generation in which this member id lost its partitions, or NoGeneration
	round           int32    // generation of the last join response
	seen            int32    // highest generation seen under this member id
	missed          bool     // the member missed a generation, so its partitions may have had other owners
	assignorFailed  bool     // see [Status.AssignorFailed]
	protocol        string   // the assignor named in the last join response
	leader          string   // the leader named in the last join response

	led      Compute // the last round that this member led
	next     announcedRound
	rollout  rollout
	trial    trial
	joinedAt Time         // when the last join was answered
	syncTook Time         // time from joinedAt to the assignment
	claimed  set          // partitions listed as owned in the last JoinGroup
	previous set          // the last assignment, which eager assignors need after revocation
	applied  appliedRound // the rebalance that produced the last assignment

	// The contents and timing of the next join.
	userData       map[string][]byte
	data           dataCollection
	baselines      *protocol.Baselines
	uptime         []string        // assignors whose user data includes the member's start time
	dataBy         Time            // time until which the next join waits for the assignors' user data
	drainReported  bool            // the last join reported draining
	rejoinReason   Reason          // set if the member needs a rebalance
	gatherBy       Time            // when to start the rebalance for rejoinReason
	metadataBy     Time            // deadline for the metadata refresh
	joinAt         Time            // when to join even if Revoke is still running, or Never
	baseline       []TopicCount    // the subscribed topics at the last join
	followUpBy     Time            // when the leader starts the follow-up rebalance, if no other member has
	assignedTopics []assignedTopic // the topics that this member assigned as leader

	// These count the Rejoin inputs: all, those before the last join, and those
	// before the join that led to the last assignment.
	rejoins struct{ asked, sent, served int }

	nudge   bool // another member has signalled a rebalance since the last heartbeat
	nudgeAt Time // earliest time at which another member's rebalance signal may trigger a heartbeat

	quickRejoins int // rejoins without a backoff since the last assignment; see freeRejoins
}

// New returns a member in state [Down].
func New(cfg Config) (*Machine, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}

	const none = strategy.NoGeneration
	m := &Machine{lostGeneration: none, round: none, seen: none, userData: map[string][]byte{}}
	m.init(cfg, m)
	for _, o := range cfg.Offers {
		m.userData[o.Name] = o.UserData
	}
	return m, nil
}

// Step applies an input at time now, and returns the actions to take. A time
// before that of the last step counts as that time. Step expires overdue
// requests first, so a response after its deadline is ignored.
func (m *Machine) Step(now Time, in Input) Output {
	m.now, m.out = max(m.now, now), Output{}

	if m.state != Ended {
		m.expire()
		m.handleInput(in)
		m.expireSession() // runs after the input, because a response may extend the session
		m.settle()
		m.emitPrefetch()
		m.emitPrepare()

		// A draining member without partitions is not drained while a rebalance
		// is due, as the group may not know yet that it drains.
		m.out.Drained = m.draining && m.pendingLeave == nil && m.state == Stable && m.rejoinReason == (Reason{}) &&
			len(m.assigned) == 0 && len(m.announced) == 0
	}

	m.out.Wake = m.wake()
	return m.out
}

// handleInput passes an input to its handler. Most handlers only update fields,
// from which settle then derives the callbacks and requests.
func (m *Machine) handleInput(in Input) {
	switch in := in.(type) {
	case Start:
		if m.state == Down {
			m.awaitUserData()
			m.becomeDiscovering(Reason{rejoin.FirstJoin, "joining for the first time"})
		}

	case Subscribe:
		m.subscribe(in)
	case UserData:
		m.setUserData(in)
	case OutdatedUserData:
		m.keepUserData(in.ByName)
	case Metadata:
		m.applyMetadata(in.Topics)
	case PatternRefreshed:
		// The next join no longer waits for the refresh.
		m.metadataBy = 0
	case Capacity:
		m.setCapacity(in.To)
	case Labels:
		m.setLabels(in.To)

	case Replied:
		m.handleReply(in)
	case Disconnected:
		m.handleDisconnect(in.Lane)
	case Computed:
		m.handleComputed(in)

	case Rejoin:
		m.rejoin(in)
	case InheritanceRefused:
		m.refuseInheritance()
	case Drain:
		m.drain()

	case Reserve:
		m.reserve(sorted(slices.Clone(in.Partitions)))
	case StopWaiting:
		// The wait is for a partner in a rolling deploy; see rollout.go.
		m.rollout.stopWaiting = true
	case Health:
		m.setHealth(in)
	case Nudged:
		m.handleNudged()
	case Prepared:
		m.handlePrepared(in)

	case Tick:
		// Step checks the timers after every input.
	default:
		m.handleCommonInput(in)
	}
}

// settle emits callbacks and requests until the state and the partitions stop
// changing, so that nothing that is due waits for the next input. A few
// iterations suffice, as each transition leads to a request, a callback or a
// wait. More would mean a cycle of transitions, which is a bug.
func (m *Machine) settle() {
	for range 20 {
		before := m.state
		m.advanceLastHandOver()
		m.reconcile()
		m.advance()
		m.pumpCommits()
		if m.state == before && !m.callbacks.unsettled {
			return
		}
	}
	panic("membership: does not settle in state " + m.state.String())
}

// advance runs the current state's next action. Syncing has none, because its
// request occupies the connection that heartbeats use.
func (m *Machine) advance() {
	switch m.state {
	case Discovering, Rediscovering:
		m.locate()
	case Revoking:
		m.advanceRevoking()
	case Joining:
		m.advanceJoining()
	case Assigning:
		// The session runs while the assignor does.
		m.maybeHeartbeat()
	case Stable:
		m.advanceStable()
	case Leaving:
		m.advanceLeaving()
	}
}

// handleReply dispatches a response to its handler.
func (m *Machine) handleReply(in Replied) {
	f := m.takeInFlight(in.ID)

	// An abandoned request belongs to an earlier connection or membership.
	if f == nil {
		return
	}

	switch body := in.Body.(type) {
	case wire.FindCoordinatorReply:
		m.handleFindCoordinator(body)
	case wire.JoinReply:
		m.handleJoin(body)
	case wire.SyncReply:
		m.handleSync(f, body)
	case wire.HeartbeatReply:
		m.handleHeartbeat(f, body.Code)
	case wire.CommitReply:
		m.handleCommitError(f, m.applyCommitCodes(f, body.Codes))
	case wire.LeaveReply:
		m.handleLeaveGroup(body.Code)
	default:
		panic(fmt.Sprintf("membership: reply %T", in.Body))
	}
}

// Status returns the member's status.
func (m *Machine) Status() Status {
	s := m.status(m.Protocol())
	s.Succession = m.rollout.Succession
	s.AwaitsTrial = m.rollout.Unproven && !m.rollout.started
	s.FailedTrial = m.trial.failed
	s.Leader = m.leader != "" && m.leader == m.memberID
	s.AssignorFailed = m.assignorFailed
	return s
}

// Protocol returns the rebalance protocol: eager or cooperative.
func (m *Machine) Protocol() strategy.Protocol { return m.cfg.protocol() }

// Claims returns the partitions that the member would claim if it joined now.
func (m *Machine) Claims() []strategy.TopicPartitions {
	return m.announced.minus(m.lost).plus(m.assigned).lists()
}

// freeRejoins is the number of consecutive rejoins that need no backoff.
// Members that start together interrupt a few rebalances, but unlimited rejoins
// could become a busy loop.
const freeRejoins = 8

// countQuickRejoin counts a response that requires an immediate rejoin, and
// backs off if there have been too many since the last assignment.
func (m *Machine) countQuickRejoin() {
	m.quickRejoins++
	if m.quickRejoins > freeRejoins {
		m.retry()
	}
}

func (m *Machine) resetRetries() {
	m.attempt = 0
	m.quickRejoins = 0
	m.retryAt = 0
}

// expireSession marks all partitions as lost once the session may have expired,
// because the group may then give them to other members. The coordinator has
// accepted no heartbeat for that long, so the member also looks it up again.
func (m *Machine) expireSession() {
	if m.sessionOver() {
		m.callbacks.lossCode = wire.None
		m.lose()
		m.reason = Reason{rejoin.SessionExpired, "session expired"}
		m.loseCoordinator()
	}
}

// wake returns the time of the next timer. A timer counts only in the state
// that acts on it, as the member would otherwise wake for nothing.
func (m *Machine) wake() Time {
	var gather, next, join, partner, ask Time
	if m.state == Stable && m.rejoinReason != (Reason{}) {
		gather = m.gatherBy
	}
	if m.state == Stable {
		next = m.next.at
	}
	if m.state == Revoking {
		join = m.joinAt
	}
	if m.rollout.waits() {
		// The member rejoins when its wait for a partner in a deploy ends.
		partner = m.waitsUntil()
	}
	if m.health() == protocol.HealthFailing {
		// A failing new revision asks again to hand its partitions back.
		ask = m.trial.askAt
	}

	return m.wakeAt(m.dataBy, m.metadataBy, m.followUpBy, gather, next, join, partner, ask, m.trial.restUntil)
}
