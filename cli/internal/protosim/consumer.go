package protosim

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/cli/internal/brokerassign"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A server is a group of KIP-848's protocol. The coordinator has a target: who is to have what, in an epoch that grows with every change. It brings each
// member there by itself, in the answers to its heartbeats: first a member is told what to give up, and says when it has, which it does at once; what
// nobody has any more it is given. A member that waits for what another still has asks with its next heartbeat. So nobody waits for the slowest, and
// who is to get something waits half a heartbeat on average.
//
// The states of members and what moves them are those of Kafka 4.3 (CurrentAssignmentBuilder). The target is that of this project's sticky in place of
// the uniform assignor, which is even and moves as little, and otherwise may choose other partitions; or of Kafka's range.
//
// Left out are regular expressions, static members, and racks.
type server struct {
	clock
	cfg      Config
	assignor strategy.Assignor
	rng      *rand.Rand
	ctx      context.Context
	ledger   *ledger

	topics   []strategy.Topic
	members  map[string]*client
	order    []*client
	epoch    int // of the group
	target   int // epoch of the target assignment
	computed time.Duration
	due      bool // a target is to be computed
	holders  map[strategy.TopicPartition]*client
	owners   *strategy.Table // of what members come with, while the group is made; nil else

	requests int
	events   int // that have to happen before the group is settled
	err      error
}

// A client is a member: what the coordinator knows of it, and what it does.
type client struct {
	worker
	s     *server
	facts strategy.Member
	gone  bool

	epoch      int
	wanted     []strategy.TopicPartition // by the target
	assigned   map[strategy.TopicPartition]bool
	revoking   map[strategy.TopicPartition]bool // not given up yet
	unreleased bool                             // others have what it is to get

	owned map[strategy.TopicPartition]bool // what it has taken over and not given up
	told  map[strategy.TopicPartition]bool // what it is to have by the last answer that was news; nil for none
	busy  bool                             // with giving up or taking over
	beats int                              // numbers the next heartbeat
	polls time.Duration
}

// assignmentInterval is how long a target lasts at least by default, since Kafka 4.3 (group.consumer.assignment.interval.ms).
const assignmentInterval = time.Second

func newServer(cfg Config, topics []strategy.Topic, a strategy.Assignor) *server {
	s := &server{cfg: cfg, assignor: serverAssignor(a), rng: rand.New(rand.NewPCG(cfg.Seed, 3)), ledger: newLedger(), members: map[string]*client{},
		holders: map[strategy.TopicPartition]*client{}, topics: topics, computed: -assignmentInterval}
	s.ledger.become(nil, topics, 0)
	return s
}

// serverAssignor is the one of the two that brokers have that an assignor of members comes closest to.
func serverAssignor(a strategy.Assignor) strategy.Assignor {
	if a != nil && a.Name() == (brokerassign.Uniform{}).Name() {
		return brokerassign.Uniform{}
	}
	if a != nil && strings.TrimPrefix(a.Name(), "cooperative-") == (rangeassign.Assignor{Even: true}).Name() {
		return rangeassign.Assignor{Even: true}
	}
	return sticky.Assignor{}
}

// apply implements simulator.
func (s *server) apply(ctx context.Context, change *Change) (Cost, error) {
	if err := change.check(func(id string) bool { return s.members[id] != nil }); err != nil {
		return Cost{}, err
	}
	if len(s.order) > 0 || !change.claims() {
		return s.enact(ctx, change)
	}
	// A group that is running: members get what they claim, and it is the next target that costs something.
	var err error
	if s.owners, err = change.owners(s.topics); err == nil {
		_, err = s.enact(ctx, change)
	}
	if s.owners = nil; err != nil {
		return Cost{}, err
	}
	return s.enact(ctx, &Change{Topics: s.topics})
}

// enact has a change happen and lets time pass until the group has settled.
func (s *server) enact(ctx context.Context, change *Change) (Cost, error) {
	s.ctx = ctx
	s.now += rest
	phase := s.part()
	for _, c := range s.order {
		if !s.cfg.Aligned {
			phase = s.part()
		}
		c.beatAfter(phase)
	}
	var cost Cost
	s.ledger.account(&cost, s.now)
	cost, began, epoch := Cost{}, s.now, s.epoch
	s.requests = 0
	s.happen(change)
	last := s.now
	for n := 0; !s.settled(); n++ {
		if s.err != nil {
			return cost, s.err
		}
		if n&1023 == 0 && ctx.Err() != nil {
			return cost, ctx.Err()
		}
		if n > maxEvents*(len(s.order)+1) || !s.next(s.now+24*time.Hour) {
			return cost, fmt.Errorf("%w: epoch %d after %v", ErrUnsettled, s.epoch, s.now-began)
		}
		last = s.now
	}
	cost.Settle, cost.Rounds, cost.Requests = last-began, s.epoch-epoch, s.requests
	s.ledger.account(&cost, s.now)
	return cost, s.err
}

// part is a part of a heartbeat's interval.
func (s *server) part() time.Duration { return time.Duration(s.rng.Int64N(int64(s.cfg.Heartbeat))) }

// soon has something happen that the group is not settled before.
func (s *server) soon(d time.Duration, do func()) {
	s.events++
	s.after(d, func() {
		s.events--
		do()
	})
}

// happen has all of a change happen.
func (s *server) happen(change *Change) {
	if change.Topics != nil {
		s.ledger.become(s.topics, change.Topics, s.now)
		s.topics = change.Topics
		s.soon(s.cfg.RoundTrip, s.changed)
	}
	for _, id := range change.Crash {
		c := s.members[id]
		delete(s.members, id)
		c.gone = true
		c.end()
		s.soon(s.cfg.Session, func() { s.remove(c) })
	}
	for _, id := range change.Leave {
		c := s.members[id]
		delete(s.members, id)
		c.gone = true
		wait := s.cfg.RoundTrip / 2
		if len(c.work) > 0 {
			wait += s.cfg.Revoke
			s.requests++ // the commit
		}
		c.end()
		s.requests++
		s.soon(wait, func() { s.remove(c) })
	}
	for i := range change.Set {
		c := s.members[change.Set[i].ID]
		c.facts = change.Set[i]
		s.soon(s.cfg.RoundTrip/2, func() {
			s.changed()
			c.heard()
		})
	}
	for i := range change.Join {
		c := &client{worker: newWorker(&s.clock, s.ledger, change.Join[i].ID), s: s, facts: change.Join[i],
			assigned: map[strategy.TopicPartition]bool{}, revoking: map[strategy.TopicPartition]bool{}, owned: map[strategy.TopicPartition]bool{}}
		if s.cfg.Poll > 0 {
			c.polls = time.Duration(s.rng.Int64N(int64(s.cfg.Poll)))
		}
		s.members[c.member] = c
		s.soon(s.cfg.RoundTrip/2, func() {
			s.order = append(s.order, c)
			s.changed()
			c.heard()
		})
		c.beatAfter(s.cfg.Heartbeat)
	}
}

// remove takes a member out of the group.
func (s *server) remove(c *client) {
	s.order = slices.DeleteFunc(s.order, func(x *client) bool { return x == c })
	for _, set := range []map[strategy.TopicPartition]bool{c.assigned, c.revoking} {
		for tp := range set {
			delete(s.holders, tp)
		}
	}
	s.changed()
}

// changed begins an epoch, and has a target computed for it: at once, or when the one before is old enough.
func (s *server) changed() {
	s.epoch++
	if s.due {
		return
	}
	s.due = true
	wait := max(0, s.computed+assignmentInterval-s.now)
	if wait == 0 {
		s.compute()
		return
	}
	s.soon(wait, s.compute)
}

// compute sets the target of the epoch.
func (s *server) compute() {
	s.due, s.computed = false, s.now
	g := &strategy.Group{Name: groupName, Generation: int32(s.epoch), Topics: slices.Clone(s.topics)}
	slices.SortFunc(g.Topics, func(a, b strategy.Topic) int { return cmp.Compare(a.Name, b.Name) })
	for _, c := range s.order {
		m := c.facts
		m.Owned, m.Generation = strategy.ByTopic(c.wanted), int32(s.epoch-1)
		g.Members = append(g.Members, m)
	}
	slices.SortFunc(g.Members, func(a, b strategy.Member) int { return a.Compare(&b) })
	s.target = s.epoch
	read := map[string]bool{}
	for i := range g.Members {
		for _, t := range g.Members[i].Topics {
			read[t] = true
		}
	}
	s.ledger.read(s.topics, func(topic string) bool { return read[topic] }, s.now)
	if len(g.Members) == 0 {
		return
	}
	g.Leader = g.Members[0].ID
	answer, err := s.answer(g)
	if err != nil {
		s.err = err
		return
	}
	for i := range answer.Unassigned {
		u := &answer.Unassigned[i]
		s.ledger.want(strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}, false, s.now)
	}
	for _, c := range s.order {
		c.wanted = c.wanted[:0:0]
		for _, list := range answer.Members[c.member] {
			for _, p := range list.Partitions {
				c.wanted = append(c.wanted, strategy.TopicPartition{Topic: list.Topic, Partition: p})
			}
		}
	}
}

// answer is what the assignor says, or what members came with.
func (s *server) answer(g *strategy.Group) (strategy.Assignment, error) {
	if s.owners != nil {
		return claimed(s.owners, g), nil
	}
	return s.assignor.Assign(s.ctx, g)
}

// settled says whether everybody has what the target says.
func (s *server) settled() bool {
	if s.events > 0 || s.target != s.epoch {
		return false
	}
	for _, c := range s.order {
		if c.epoch != s.target || c.unreleased || len(c.revoking) > 0 || c.busy || c.begins > 0 || c.told != nil {
			return false
		}
	}
	return true
}

// owned implements simulator.
func (s *server) owned() []strategy.Member {
	var list []strategy.Member
	for _, c := range s.order {
		m := c.facts
		m.Owned, m.Generation = strategy.ByTopic(inOrder(c.owned)), int32(c.epoch)
		list = append(list, m)
	}
	slices.SortFunc(list, func(a, b strategy.Member) int { return a.Compare(&b) })
	return list
}

func inOrder(set map[strategy.TopicPartition]bool) []strategy.TopicPartition {
	list := make([]strategy.TopicPartition, 0, len(set))
	for tp := range set {
		list = append(list, tp)
	}
	slices.SortFunc(list, strategy.TopicPartition.Compare)
	return list
}
