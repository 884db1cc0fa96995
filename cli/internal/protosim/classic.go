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
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

const groupName = "group"

// A classic is a group of the protocol in which members join and sync, and one of them assigns.
type classic struct {
	clock
	cfg      Config
	assignor strategy.Assignor
	rng      *rand.Rand
	ctx      context.Context // of the change at hand

	broker  *broker
	topics  []strategy.Topic
	counts  []membership.TopicCount
	members map[string]*process
	order   []*process // in the order in which they came
	ledger  *ledger
	unread  map[string]bool // topics to which nobody subscribes who stays

	requests int
	tellings int             // of topics, that are under way
	owners   *strategy.Table // of what members come with, while the group is made; nil else
	withheld bool            // the last plan needs another round
	err      error           // what ends everything

	prelude  func()        // of the change that is to come, right before it happens; nil for none
	began    time.Duration // since when messages are kept
	messages []Message     // nil if they are not
}

func newClassic(cfg Config, topics []strategy.Topic, a strategy.Assignor) *classic {
	c := &classic{cfg: cfg, assignor: a, rng: rand.New(rand.NewPCG(cfg.Seed, 1)), members: map[string]*process{}, ledger: newLedger()}
	c.broker = newBroker(c)
	c.become(topics)
	return c
}

// become sets the topics that there are.
func (c *classic) become(topics []strategy.Topic) {
	c.ledger.become(c.topics, topics, c.now)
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

// maxEvents bounds what one change may set off, for each member: more is a loop.
const maxEvents = 20_000

// apply implements simulator.
func (c *classic) apply(ctx context.Context, change *Change) (Cost, error) {
	if err := change.check(func(id string) bool { return c.members[id] != nil }); err != nil {
		return Cost{}, err
	}
	c.ctx = ctx
	if len(c.order) == 0 && change.claims() {
		return c.found(change)
	}
	return c.enact(func() { c.happen(change) })
}

// found has members join who come with claims: they get what they claim, and then rebalance.
func (c *classic) found(change *Change) (Cost, error) {
	owners, err := change.owners(c.topics)
	if err != nil {
		return Cost{}, err
	}
	c.owners = owners
	_, err = c.enact(func() { c.happen(change) })
	c.owners = nil
	if err != nil {
		return Cost{}, err
	}
	return c.enact(func() {
		c.order[0].step(membership.Rejoin{Reason: "another assignor takes over", Cause: membership.Asked})
	})
}

// enact has something happen and lets time pass until the group has settled.
func (c *classic) enact(happen func()) (Cost, error) {
	ctx := c.ctx
	if len(c.order) > 0 {
		c.rest()
	}
	var cost Cost
	c.ledger.account(&cost, c.now)
	cost, began, generation := Cost{}, c.now, c.broker.generation()
	c.requests = 0
	if c.prelude != nil {
		c.prelude()
	}
	happen()
	last := c.now
	for n := 0; !c.settled(); n++ {
		if c.err != nil {
			return cost, c.err
		}
		if n&1023 == 0 && ctx.Err() != nil {
			return cost, ctx.Err()
		}
		if n > maxEvents*(len(c.order)+1) || !c.next(c.now+24*time.Hour) {
			return cost, fmt.Errorf("%w: %s", ErrUnsettled, c.describe())
		}
		last = c.now
	}
	cost.Settle, cost.Rounds, cost.Requests = last-began, int(c.broker.generation()-generation), c.requests
	c.ledger.account(&cost, c.now)
	c.forget()
	return cost, c.err
}

// rest has everyone be somewhere between two heartbeats.
func (c *classic) rest() {
	part := func() time.Duration { return time.Duration(c.rng.Int64N(int64(c.cfg.Heartbeat))) }
	for _, p := range c.order {
		if c.cfg.Aligned {
			p.beats(c.now)
		} else {
			p.beats(c.now + part())
		}
	}
	c.run(c.now + c.cfg.Heartbeat + part())
}

// run lets time pass until a moment.
func (c *classic) run(until time.Duration) {
	for c.err == nil && c.next(until) {
	}
	c.now = max(c.now, until)
}

// happen has all of a change happen, at once.
func (c *classic) happen(change *Change) {
	if change.Topics != nil {
		c.become(change.Topics)
		for _, p := range c.order {
			c.tellings++
			c.after(c.cfg.RoundTrip, func() {
				c.tellings--
				p.step(membership.Metadata{Topics: c.counts})
			})
		}
	}
	for _, id := range change.Crash {
		c.members[id].crash()
	}
	for _, id := range change.Leave {
		p := c.members[id]
		delete(c.members, id) // another may come under its name at once
		p.leaves = true
		p.step(membership.Leave{Reason: "leaving", Farewell: true, Prompt: c.cfg.Protocol != HandOver})
	}
	for i := range change.Set {
		c.members[change.Set[i].ID].become(change.Set[i])
	}
	for i := range change.Join {
		c.launch(change.Join[i])
	}
	c.subscribed()
}

// subscribed tells the ledger which topics have no readers, and which have got some. Plans do not mention the former.
func (c *classic) subscribed() {
	unread := make(map[string]bool, len(c.topics))
	for i := range c.topics {
		unread[c.topics[i].Name] = true
	}
	for _, p := range c.members {
		for _, topic := range p.facts.Topics {
			delete(unread, topic)
		}
	}
	affected := slices.DeleteFunc(slices.Clone(c.topics), func(t strategy.Topic) bool { return !unread[t.Name] && !c.unread[t.Name] })
	c.ledger.read(affected, func(topic string) bool { return !unread[topic] }, c.now)
	c.unread = unread
}

// settled says whether nobody has anything more to do.
func (c *classic) settled() bool {
	members, stable := c.broker.stable()
	if c.withheld || c.tellings > 0 || !stable {
		return false
	}
	for _, p := range c.order {
		if !p.settled() {
			return false
		}
		if !p.gone {
			members--
		}
	}
	return members == 0 // else one that has crashed is not missed yet
}

// forget drops those who have gone.
func (c *classic) forget() {
	c.order = slices.DeleteFunc(c.order, func(p *process) bool { return p.gone })
}

func (c *classic) describe() string {
	for _, p := range c.order {
		if !p.settled() {
			return fmt.Sprintf("after %v member %q is %s", c.now.Round(time.Millisecond), p.facts.ID, p.machine.Describe())
		}
	}
	return fmt.Sprintf("after %v the group is %s", c.now, c.broker.machine.Describe())
}

// owned implements simulator.
func (c *classic) owned() []strategy.Member {
	var list []strategy.Member
	for _, p := range c.order {
		m := p.facts
		m.Owned, m.Generation = p.machine.Claims(), p.machine.Generation()
		list = append(list, m)
	}
	slices.SortFunc(list, func(a, b strategy.Member) int { return strings.Compare(a.ID, b.ID) })
	return list
}

// find answers who coordinates the group.
func (c *classic) find() wire.FindCoordinatorReply {
	if !c.broker.up {
		return wire.FindCoordinatorReply{Code: wire.CoordinatorNotAvailable}
	}
	return wire.FindCoordinatorReply{Node: c.broker.node}
}
