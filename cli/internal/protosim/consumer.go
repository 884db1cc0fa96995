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
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/internal/partitionlist"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// server simulates a group under KIP-848. Every change bumps the group epoch,
// and the coordinator computes a target assignment for it. Heartbeat responses
// then move each member towards the target, under these rules:
//
//   - A member gains no partitions until it has acknowledged its revocations.
//     It sends the acknowledgement without waiting for the heartbeat interval.
//   - A partition has at most one holder. After its release, the new owner
//     receives it with the next regular heartbeat.
//
// Member states follow CurrentAssignmentBuilder in Kafka 4.3. The model omits
// regular expressions, static members and racks.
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
	epoch    int // group epoch
	target   int // epoch of the target assignment
	computed time.Duration
	due      bool // a target computation is scheduled
	holders  map[strategy.TopicPartition]*client
	owners   *strategy.Table // the scenario's partition owners; set only during the initial setup

	requests int
	err      error
}

// A client is a KIP-848 member. It holds the coordinator's record of the member
// as well as the member's own state.
type client struct {
	worker
	s    *server
	spec strategy.Member
	gone bool

	epoch      int
	wanted     []strategy.TopicPartition // target assignment
	assigned   map[strategy.TopicPartition]bool
	revoking   map[strategy.TopicPartition]bool // revocations awaiting acknowledgement
	unreleased bool                             // other members still own some of the target partitions

	owned     map[strategy.TopicPartition]bool // the member's own view of its partitions
	received  map[strategy.TopicPartition]bool // an assignment received but not yet applied, or nil
	busy      bool                             // a revoke or assign is in progress
	beats     int                              // sequence number of the scheduled heartbeat
	pollPhase time.Duration
}

// assignmentInterval is the default minimum time between target computations in
// Kafka 4.3 (group.consumer.assignment.interval.ms).
const assignmentInterval = time.Second

func newServer(cfg Config, topics []strategy.Topic, a strategy.Assignor) *server {
	s := &server{cfg: cfg, assignor: serverAssignor(a), rng: rand.New(rand.NewPCG(cfg.Seed, 3)),
		ledger: newLedger(), members: map[string]*client{},
		holders: map[strategy.TopicPartition]*client{}, topics: topics, computed: -assignmentInterval}
	s.ledger.setTopics(nil, topics, 0)
	return s
}

// serverAssignor picks the assignor for the simulated broker. It uses uniform
// or range if the given assignor has that name. For any other assignor, it uses
// sticky as an approximation of uniform.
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
		return s.simulate(ctx, change)
	}
	// Recreate a running group from the members' owned partitions. Only the
	// next target assignment counts towards the cost.
	var err error
	s.owners, err = change.owners(s.topics)
	if err == nil {
		_, err = s.simulate(ctx, change)
	}
	s.owners = nil
	if err != nil {
		return Cost{}, err
	}
	return s.simulate(ctx, &Change{Topics: s.topics})
}

// simulate applies a change and advances the clock until the group is stable.
func (s *server) simulate(ctx context.Context, change *Change) (Cost, error) {
	s.ctx = ctx

	// The change comes at a random point of the members' heartbeat intervals.
	s.now += idleTime
	phase := s.randomPhase()
	for _, c := range s.order {
		if !s.cfg.Aligned {
			phase = s.randomPhase()
		}
		c.beatAfter(phase)
	}

	// Discard what the ledger counted before the change; account resets it.
	s.ledger.account(s.now)
	began := s.now
	epoch := s.epoch
	s.requests = 0
	s.trigger(change)

	// Too many events, or none within a day, mean that the group will not
	// settle. The context is checked only every 1024 events.
	for events := 0; !s.settled(); events++ {
		if s.err != nil {
			return Cost{}, s.err
		}
		if events&1023 == 0 && ctx.Err() != nil {
			return Cost{}, ctx.Err()
		}
		if events > maxEvents*(len(s.order)+1) || !s.next(s.now+24*time.Hour) {
			return Cost{}, fmt.Errorf("%w: epoch %d after %v", ErrUnsettled, s.epoch, s.now-began)
		}
	}

	cost := s.ledger.account(s.now)
	cost.Settle = s.now - began
	cost.Rounds = s.epoch - epoch
	cost.Requests = s.requests
	return cost, s.err
}

// randomPhase returns a random fraction of the heartbeat interval.
func (s *server) randomPhase() time.Duration {
	return time.Duration(s.rng.Int64N(int64(s.cfg.Heartbeat)))
}

// trigger starts all events of a change at the current time.
func (s *server) trigger(change *Change) {
	if change.Topics != nil {
		s.ledger.setTopics(s.topics, change.Topics, s.now)
		s.topics = change.Topics
		s.afterPending(s.cfg.RoundTrip, s.changed)
	}

	// The coordinator notices a crash only when the session expires.
	for _, id := range change.Crash {
		crashed := s.members[id]
		delete(s.members, id)
		crashed.gone = true
		crashed.end()
		s.afterPending(s.cfg.Session, func() { s.remove(crashed) })
	}

	// A leaving member revokes its partitions before its last heartbeat, which
	// takes half a round trip to reach the coordinator.
	for _, id := range change.Leave {
		leaver := s.members[id]
		delete(s.members, id)
		leaver.gone = true
		wait := s.cfg.RoundTrip / 2
		if len(leaver.work) > 0 {
			wait += s.cfg.Revoke
			s.requests++ // count the leaving member's offset commit
		}
		leaver.end()
		s.requests++
		s.afterPending(wait, func() { s.remove(leaver) })
	}

	// Changed and new members announce themselves with an immediate heartbeat.
	for i := range change.Set {
		updated := s.members[change.Set[i].ID]
		updated.spec = change.Set[i]
		s.afterPending(s.cfg.RoundTrip/2, func() {
			s.changed()
			updated.handleHeartbeat()
		})
	}
	for i := range change.Join {
		joiner := &client{
			worker: newWorker(&s.clock, s.ledger, change.Join[i].ID), s: s, spec: change.Join[i],
			assigned: map[strategy.TopicPartition]bool{},
			revoking: map[strategy.TopicPartition]bool{},
			owned:    map[strategy.TopicPartition]bool{},
		}
		if s.cfg.Poll > 0 {
			joiner.pollPhase = time.Duration(s.rng.Int64N(int64(s.cfg.Poll)))
		}
		s.members[joiner.member] = joiner
		s.afterPending(s.cfg.RoundTrip/2, func() {
			s.order = append(s.order, joiner)
			s.changed()
			joiner.handleHeartbeat()
		})
		joiner.beatAfter(s.cfg.Heartbeat)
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

// changed bumps the group epoch and schedules a target computation, no sooner
// than assignmentInterval after the previous one.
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
	s.afterPending(wait, s.compute)
}

// compute computes the target assignment for the current group epoch.
func (s *server) compute() {
	s.due = false
	s.computed = s.now

	// A broker's assignor starts from the previous target, whether or not the
	// members have reached it.
	group := &strategy.Group{Name: groupName, Generation: int32(s.epoch), Topics: slices.Clone(s.topics)}
	slices.SortFunc(group.Topics, func(a, b strategy.Topic) int { return cmp.Compare(a.Name, b.Name) })
	for _, c := range s.order {
		member := c.spec
		member.Owned = strategy.ByTopic(c.wanted)
		member.Generation = int32(s.epoch - 1)
		group.Members = append(group.Members, member)
	}
	slices.SortFunc(group.Members, func(a, b strategy.Member) int { return a.Compare(&b) })
	s.target = s.epoch

	// Topics without subscribers do not count towards downtime.
	subscribed := map[string]bool{}
	for i := range group.Members {
		for _, t := range group.Members[i].Topics {
			subscribed[t] = true
		}
	}
	s.ledger.read(s.topics, func(topic string) bool { return subscribed[topic] }, s.now)
	if len(group.Members) == 0 {
		return
	}

	group.Leader = group.Members[0].ID
	assignment, err := s.runAssignor(group)
	if err != nil {
		s.err = err
		return
	}

	// A partition that the assignor leaves unassigned causes no downtime
	// either.
	for i := range assignment.Unassigned {
		u := &assignment.Unassigned[i]
		s.ledger.want(strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}, false, s.now)
	}

	// Members learn of their new targets through their heartbeats.
	for _, c := range s.order {
		c.wanted = partitionlist.Flatten(assignment.Members[c.member])
	}
}

// runAssignor returns the target assignment. During the initial setup of a
// running group, it returns the partitions that the members own in the scenario
// instead.
func (s *server) runAssignor(g *strategy.Group) (strategy.Assignment, error) {
	if s.owners != nil {
		return claimed(s.owners, g), nil
	}
	return preview.Assign(s.ctx, s.assignor, preview.Declared(s.assignor, g))
}

// settled reports whether every member has reached its target assignment.
func (s *server) settled() bool {
	if s.pending > 0 || s.target != s.epoch {
		return false
	}
	return !slices.ContainsFunc(s.order, func(c *client) bool {
		return c.epoch != s.target || c.unreleased || len(c.revoking) > 0 ||
			c.busy || c.starting > 0 || c.received != nil
	})
}
