package protosim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/strategy"
)

const groupName = "group"

// classic simulates a group under the classic protocol (JoinGroup and
// SyncGroup), in which the leader assigns.
type classic struct {
	clock
	cfg      Config
	assignor strategy.Assignor
	format   describe.Format
	hooks    *preview.Hooks
	rng      *rand.Rand
	ctx      context.Context // the context of the change being simulated

	broker  *broker
	topics  []strategy.Topic
	counts  []membership.TopicCount
	members map[string]*process
	order   []*process // the member processes, in the order in which they joined
	ledger  *ledger
	unread  map[string]bool // topics with no remaining subscriber

	unsettled *process // the member that last kept the group from being stable
	setbacks  setbacks // of the current change
	requests  int
	refreshes int             // metadata updates in flight
	owners    *strategy.Table // initial partition owners; nil except during bootstrap
	withheld  bool            // the last assignment needs a follow-up cooperative rebalance
	err       error           // if not nil, the error that stops the simulation

	beforeChange func()        // if not nil, called before a change starts
	began        time.Duration // when message recording began
	messages     []Message     // nil unless recording
}

func newClassic(cfg Config, topics []strategy.Topic, a strategy.Assignor) *classic {
	c := &classic{
		cfg: cfg, assignor: a, rng: rand.New(rand.NewPCG(cfg.Seed, 1)),
		members: map[string]*process{}, ledger: newLedger(),
	}
	c.format, c.hooks = describe.FormatOf(a), preview.NewHooks(groupName, a)
	c.broker = newBroker(c)
	c.setTopics(topics)
	return c
}

// setTopics passes the new list of topics to the coordinator and to the
// [ledger], which measures partition downtime.
func (c *classic) setTopics(topics []strategy.Topic) {
	c.ledger.setTopics(c.topics, topics, c.now)
	c.topics, c.counts = topics, nil
	partitions := map[string]int32{}
	for i := range topics {
		t := &topics[i]
		c.counts = append(c.counts, membership.TopicCount{Topic: t.Name, Partitions: t.Partitions})
		partitions[t.Name] = t.Partitions
	}
	slices.SortFunc(c.counts, func(a, b membership.TopicCount) int { return strings.Compare(a.Topic, b.Topic) })
	c.broker.step(coordinator.Metadata{Partitions: partitions})
}

// maxEvents limits the events per member in one change, to detect livelock.
const maxEvents = 20_000

// apply implements simulator.
func (c *classic) apply(ctx context.Context, change *Change) (Cost, error) {
	if err := change.check(func(id string) bool { return c.members[id] != nil }); err != nil {
		return Cost{}, err
	}
	c.ctx = ctx
	if len(c.order) == 0 && change.claims() {
		return c.bootstrap(change)
	}
	return c.simulate(func() { c.trigger(change) })
}

// bootstrap sets up a group that is already running when the scenario starts. A
// first rebalance gives members the partitions that they own in the scenario. A
// second rebalance then runs the assignor, and only that rebalance counts
// towards the cost.
func (c *classic) bootstrap(change *Change) (Cost, error) {
	owners, err := change.owners(c.topics)
	if err != nil {
		return Cost{}, err
	}
	c.owners = owners
	_, err = c.simulate(func() { c.trigger(change) })
	c.owners = nil
	if err != nil {
		return Cost{}, err
	}
	return c.simulate(func() {
		c.order[0].step(membership.Rejoin{Reason: "another assignor takes over", Cause: rejoin.Asked})
	})
}

// simulate calls the trigger function, and advances the clock until the group
// is stable.
func (c *classic) simulate(trigger func()) (Cost, error) {
	ctx := c.ctx
	if len(c.order) > 0 {
		c.spreadHeartbeats()
	}

	// Discard what the ledger counted before the change; account resets it.
	c.ledger.account(c.now)
	began := c.now
	generation := c.broker.generation()
	c.requests = 0
	c.setbacks = setbacks{starts: map[*process]int{}}

	if c.beforeChange != nil {
		c.beforeChange()
	}
	trigger()

	// Too many setbacks or events, or no event within a day, mean that the group
	// will not settle. The context is checked only every 1024 events.
	for events := 0; !c.settled(); events++ {
		if c.err != nil {
			return Cost{}, c.err
		}
		if events&1023 == 0 && ctx.Err() != nil {
			return Cost{}, ctx.Err()
		}
		if c.setbacks.endless || events > maxEvents*(len(c.order)+1) || !c.next(c.now+24*time.Hour) {
			return Cost{}, fmt.Errorf("%w: %s", ErrUnsettled, c.describe())
		}
	}

	cost := c.ledger.account(c.now)
	cost.Settle = c.now - began
	cost.Rounds = int(c.broker.generation() - generation)
	cost.Requests = c.requests
	c.forget()
	return cost, c.err
}

// spreadHeartbeats advances the clock to a random point in the heartbeat
// interval. It staggers the members' heartbeats randomly, unless Config.Aligned
// is set.
func (c *classic) spreadHeartbeats() {
	randomPhase := func() time.Duration { return time.Duration(c.rng.Int64N(int64(c.cfg.Heartbeat))) }
	for _, p := range c.order {
		if c.cfg.Aligned {
			p.beats(c.now)
		} else {
			p.beats(c.now + randomPhase())
		}
	}
	c.run(c.now + c.cfg.Heartbeat + randomPhase())
}

// run processes events up to the given time.
func (c *classic) run(until time.Duration) {
	for c.err == nil && c.next(until) {
	}
	c.now = max(c.now, until)
}

// trigger starts all events of a change at the current time.
func (c *classic) trigger(change *Change) {
	if change.Topics != nil {
		c.setTopics(change.Topics)
		for _, p := range c.order {
			c.refreshes++
			c.after(c.cfg.RoundTrip, func() {
				c.refreshes--
				p.step(membership.Metadata{Topics: c.counts})
			})
		}
	}
	for _, id := range change.Crash {
		c.members[id].crash()
	}
	for _, id := range change.Leave {
		p := c.members[id]
		delete(c.members, id) // frees the name for a joining member
		p.leaving = true
		p.step(membership.Leave{Reason: "leaving", AlwaysLeave: true, Prompt: c.cfg.Protocol != HandOver})
	}
	for i := range change.Set {
		c.members[change.Set[i].ID].update(change.Set[i])
	}
	for i := range change.Join {
		c.launch(change.Join[i])
	}
	c.subscribed()
}

// subscribed records in the [ledger] which topics lost or gained subscribers.
// markWanted cannot record this, because its input is the assignment, which
// omits topics without subscribers.
func (c *classic) subscribed() {
	unread := make(map[string]bool, len(c.topics))
	for i := range c.topics {
		unread[c.topics[i].Name] = true
	}
	for _, p := range c.members {
		for _, topic := range p.spec.Topics {
			delete(unread, topic)
		}
	}
	affected := slices.DeleteFunc(slices.Clone(c.topics), func(t strategy.Topic) bool {
		return !unread[t.Name] && !c.unread[t.Name]
	})
	c.ledger.read(affected, func(topic string) bool { return !unread[topic] }, c.now)
	c.unread = unread
}

// settled reports whether the coordinator and all members are stable.
func (c *classic) settled() bool {
	members, stable := c.broker.stable()
	if c.withheld || c.refreshes > 0 || !stable {
		return false
	}

	// This runs after every event, and the same member tends to be the cause.
	if c.unsettled != nil && !c.unsettled.settled() {
		return false
	}
	for _, p := range c.order {
		if !p.settled() {
			c.unsettled = p
			return false
		}
		if !p.gone {
			members--
		}
	}
	// If the coordinator has more members than are running, a crashed member's
	// session has yet to expire.
	return members == 0
}

// forget drops the processes that have exited.
func (c *classic) forget() {
	c.order = slices.DeleteFunc(c.order, func(p *process) bool { return p.gone })
}

func (c *classic) describe() string {
	for _, p := range c.order {
		if !p.settled() {
			return fmt.Sprintf("after %v member %q is %s", c.now.Round(time.Millisecond), p.spec.ID,
				p.machine.Describe())
		}
	}
	return fmt.Sprintf("after %v the group is %s", c.now, c.broker.machine.Describe())
}

// find handles FindCoordinator.
func (c *classic) find() wire.FindCoordinatorReply {
	if !c.broker.up {
		return wire.FindCoordinatorReply{Code: wire.CoordinatorNotAvailable}
	}
	return wire.FindCoordinatorReply{Node: c.broker.node}
}

// maxSetbacks limits the starts of one member in a change, and the generations
// in which any member starts over.
const maxSetbacks = 10

// setbacks detects timings under which a group never becomes stable. Members
// then keep missing a timeout and starting over. The limit on events would take
// thousands of rebalances to show that.
type setbacks struct {
	starts      map[*process]int
	generations int
	last        int32 // the last of those generations
	endless     bool
}

// noteSetback counts a request with which a member starts from the beginning:
// it looks for a coordinator that is up, or joins without a member id.
func (c *classic) noteSetback(p *process, request wire.Request) {
	_, finds := request.(wire.FindCoordinator)
	join, joins := request.(wire.Join)
	starts := finds && c.broker.up || joins && join.MemberID == ""
	if !starts {
		return
	}

	s := &c.setbacks
	s.starts[p]++
	if generation := c.broker.generation(); generation != s.last {
		s.last = generation
		s.generations++
	}
	s.endless = s.endless || max(s.starts[p], s.generations) > maxSetbacks
}
