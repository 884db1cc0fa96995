package membership

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// A Machine is a member of the classic protocol. It is not safe for concurrent
// use.
type Machine struct {
	member

	// Who the member is in the group.
	nameless bool   // a static member's join without an id is unanswered; the group may know its instance
	quit     int32  // the last generation given up under this member id; NoGeneration if none was
	round    int32  // of the last join response; above generation until the assignment arrives
	seen     int32  // the highest round of this member id; the next is seen+1 unless one was missed
	missed   bool   // one was: partitions that do not come back may have had another owner
	protocol string // of round
	leader   string // of round

	next     announcedRound // round that was announced
	joinedAt Time           // when the last join was answered
	syncTook Time           // from then until the assignment
	claimed  set            // in the last join that was sent
	previous set            // the last assignment, for assignors that claim after giving up
	applied  appliedRound   // in which previous came

	// What it wants.
	userData  map[string][]byte
	uptime    []string        // names of the assignors that are told when the member began
	dataBy    Time            // until when a join waits for user data; 0 if it does not
	drainTold bool            // the last join said so
	again     Reason          // why to rebalance as soon as possible
	gatherBy  Time            // not before, as more may change until then
	lookBy    Time            // until when a join waits for a look at the topics, 0 if it does not
	joinAt    Time            // while revoking: when to join even if not all is released, or Never
	baseline  []TopicCount    // of subscribed topics when the last join was sent
	overdue   Time            // when the follow-up of the member's plan should have come, 0 for none to come
	plan      []assignedTopic // that the member made as the leader of round

	nudge   bool // one has come since the last heartbeat
	nudgeAt Time // before which it brings no heartbeat
	bounces int
}

// New returns a member that is down.
func New(cfg Config) (*Machine, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	const none = strategy.NoGeneration
	m := &Machine{quit: none, round: none, seen: none, userData: map[string][]byte{}}
	m.init(cfg, m)
	for _, o := range cfg.Offers {
		m.userData[o.Name] = o.UserData
	}
	return m, nil
}

// Step tells the machine what happened at a time and returns what is to be
// done. Requests that have run out of time are noticed first.
func (m *Machine) Step(now Time, in Input) Output {
	m.now, m.out = max(m.now, now), Output{}
	if m.state != Ended {
		m.expire()
		m.take(in)
		m.expireSession() // an answer may prolong the session, or end a wait that was no part of it
		m.settle()
		m.readAhead()
		m.putOutPreparing()
		m.out.Drained = m.draining && m.parting == nil && m.state == Stable && m.again == (Reason{}) &&
			len(m.assigned) == 0 && len(m.announced) == 0
	}
	m.out.Wake = m.wake()
	return m.out
}

// take dispatches an input.
func (m *Machine) take(in Input) {
	switch in := in.(type) {
	case Start:
		if m.state == Down {
			m.awaitUserData()
			m.becomeDiscovering(Reason{FirstJoin, "joining for the first time"})
		}
	case Subscribe:
		m.subscribe(in)
	case UserData:
		m.userData, m.uptime, m.dataBy = in.ByName, in.Uptime, 0
	case Metadata:
		m.learn(in.Topics)
	case Looked:
		m.lookBy = 0
	case Capacity:
		m.setCapacity(in.To)
	case Labels:
		m.setLabels(in.To)
	case Replied:
		m.replied(in)
	case Disconnected:
		m.disconnected(in.Lane)
	case CallbackDone:
		m.callbackDone(in)
	case Computed:
		m.computed(in)
	case Commit:
		m.commitAsked(in)
	case Rejoin:
		m.want(Reason{cmp.Or(in.Cause, Asked), in.Reason})
	case Drain:
		m.drain()
	case Leave:
		m.leaveAsked(in)
	case Reserve:
		m.reserve(sorted(slices.Clone(in.Partitions)))
	case EndLinger:
		m.endLinger()
	case Nudged:
		m.nudged()
	case Prepared:
		m.prepared(in)
	case Tick:
	default:
		panic(fmt.Sprintf("membership: input %T", in))
	}
}

// settle does all that can be done now: callbacks, what the state wants to
// send, commits. A few turns suffice, as each transition leads on to a request,
// a callback or a wait.
func (m *Machine) settle() {
	for range 20 {
		before := m.state
		m.part()
		m.reconcile()
		m.advance()
		m.pumpCommits()
		if m.state == before && !m.unsettled {
			return
		}
	}
	panic("membership: does not settle in state " + m.state.String())
}

// advance does what the state wants.
func (m *Machine) advance() {
	switch m.state {
	case Discovering, Rediscovering:
		m.locate()
	case Revoking:
		m.advanceRevoking()
	case Joining:
		m.advanceJoining()
	case Assigning:
		m.beat()
	case Stable:
		m.advanceStable()
	case Leaving:
		m.advanceLeaving()
	}
}

// replied hands an answer to who waits for it.
func (m *Machine) replied(in Replied) {
	f := m.landed(in.ID)
	if f == nil {
		return
	}
	switch body := in.Body.(type) {
	case wire.FindCoordinatorReply:
		m.located(body)
	case wire.JoinReply:
		m.joined(body)
	case wire.SyncReply:
		m.synced(f, body)
	case wire.HeartbeatReply:
		m.beaten(f, body.Code)
	case wire.CommitReply:
		m.commitTrouble(f, m.committed(f, body.Codes))
	case wire.LeaveReply:
		m.farewellAnswered(body.Code)
	default:
		panic(fmt.Sprintf("membership: reply %T", in.Body))
	}
}

// Status returns the member's status.
func (m *Machine) Status() Status { return m.status(m.Protocol()) }

// Protocol is what the member follows.
func (m *Machine) Protocol() strategy.Protocol { return m.cfg.protocol() }

// Claims is what the member would claim if it joined now.
func (m *Machine) Claims() []strategy.TopicPartitions {
	return m.announced.minus(m.lost).plus(m.assigned).lists()
}

// freeBounces is how often in a row a member joins again at once. Members that
// arrive together interrupt a few rounds; more than that would be a busy loop.
const freeBounces = 8

// bounce notes a response that asks for another join at once.
func (m *Machine) bounce() {
	if m.bounces++; m.bounces > freeBounces {
		m.retry()
	}
}

func (m *Machine) resetRetries() { m.attempt, m.bounces, m.retryAt = 0, 0, 0 }

// expireSession gives up what the coordinator has had to give away.
func (m *Machine) expireSession() {
	if m.sessionOver() {
		m.lossCode = wire.None
		m.lose()
		m.reason = Reason{SessionExpired, "session expired"}
		m.loseCoordinator()
	}
}

// wake is the next time at which something is to be done.
func (m *Machine) wake() Time {
	var gather, next, join Time
	if m.state == Stable && m.again != (Reason{}) {
		gather = m.gatherBy
	}
	if m.state == Stable {
		next = m.next.at
	}
	if m.state == Revoking {
		join = m.joinAt
	}
	return m.wakeAt(m.dataBy, m.lookBy, m.overdue, gather, next, join)
}
