package protosim

import (
	"context"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// DefaultTakeover is how long Kafka takes by default to notice that a broker has died (broker.session.timeout.ms) and have another coordinate.
const DefaultTakeover = 9 * time.Second

// A Story is what became of a change whose rebalance lost its coordinator.
type Story struct {
	Phase Phase
	Died  time.Duration     // when the coordinator did; times count from the change
	State coordinator.State // of the group then
	// Read is what its successor has found in the log: the last generation that was given assignments.
	Read     coordinator.GroupRecord
	Cost     Cost
	Calm     Cost      // what the same change costs without a death
	Final    int32     // generation
	Members  []Witness // in the order in which they came
	Messages []Message // but for heartbeats that found nothing, and commits
}

// A Witness is what a member has seen of it.
type Witness struct {
	Member string
	Seen   []Observation
}

// An Observation is an event that one member saw during a failover.
type Observation struct {
	At   time.Duration
	Text string
}

// A Message is one that was sent, or, without a receiver, something that happened to its sender.
type Message struct {
	Sent, Arrives time.Duration
	From, To      string
	Text          string
	Lost          bool
}

// Failover has members be a group, and a change happen to it during which the coordinator dies in a phase and another takes over.
func Failover(ctx context.Context, cfg Config, topics []strategy.Topic, a strategy.Assignor, members []strategy.Member, change Change, phase Phase, takeover time.Duration) (*Story, error) {
	if !cfg.Protocol.Classic() {
		return nil, fmt.Errorf("%w: coordinator failover is not supported for %s; use %s, %s or %s", ErrConfig,
			cfg.Protocol, Eager, Cooperative, HandOver)
	}
	if takeover < 0 {
		return nil, fmt.Errorf("%w: invalid takeover time %v", ErrConfig, takeover)
	}
	enact := func(f *fate) (*classic, Cost, error) {
		g, err := New(cfg, topics, a)
		if err != nil {
			return nil, Cost{}, err
		}
		c := g.simulator.(*classic)
		if _, err := c.apply(ctx, &Change{Join: members}); err != nil {
			return nil, Cost{}, err
		}
		for _, p := range c.order {
			p.older = true
		}
		if f != nil {
			f.half = max(1, len(c.order)/2)
			c.prelude = func() { c.broker.fate, c.messages, c.began = f, []Message{}, c.now }
		}
		cost, err := c.apply(ctx, &change)
		return c, cost, err
	}
	_, calm, err := enact(nil)
	if err != nil {
		return nil, err
	}
	f := &fate{phase: phase, takeover: takeover}
	c, cost, err := enact(f)
	if err != nil {
		return nil, err
	}
	if !f.met {
		return nil, fmt.Errorf("%w %q", ErrNoPhase, phase)
	}
	s := &Story{Phase: phase, Died: f.at - c.began, State: f.state, Read: f.behind, Cost: cost, Calm: calm, Final: c.broker.generation(), Messages: c.messages}
	for _, p := range c.order {
		s.Members = append(s.Members, Witness{Member: p.facts.ID, Seen: p.seen})
	}
	return s, nil
}

// note keeps what is sent, if somebody wants to know.
func (c *classic) note(from, to, text string, sent, arrives time.Duration) {
	if c.messages != nil {
		c.messages = append(c.messages, Message{Sent: sent - c.began, Arrives: arrives - c.began, From: from, To: to, Text: text})
	}
}

// sees keeps what a member sees, if somebody wants to know.
func (p *process) sees(text string) {
	if p.c.messages != nil && !p.gone {
		p.seen = append(p.seen, Observation{At: p.c.now - p.c.began, Text: text})
	}
}

// notable says of an answer what is to be told of it, "" for what happens all the time.
func notable(body any) string {
	switch r := body.(type) {
	case wire.HeartbeatReply:
		if r.Code == wire.None {
			return ""
		}
	case wire.Heartbeat, wire.Commit, wire.CommitReply, wire.Fetch, wire.FetchReply:
		return ""
	case wire.Join:
		return "JoinGroup"
	case wire.Sync:
		if len(r.Assignments) > 0 {
			return "SyncGroup with the assignment"
		}
		return "SyncGroup"
	case wire.Leave:
		return "LeaveGroup"
	case wire.FindCoordinator:
		return "FindCoordinator"
	case wire.JoinReply:
		if r.Code == wire.None {
			return fmt.Sprintf("JoinGroup: generation %d", r.Generation)
		}
		return "JoinGroup: " + r.Code.String()
	case wire.SyncReply:
		if r.Code == wire.None {
			return "SyncGroup: assignment"
		}
	case wire.FindCoordinatorReply:
		if r.Code == wire.None {
			return fmt.Sprintf("FindCoordinator: broker %d", r.Node)
		}
	}
	return wire.Describe(body)
}

// told says of a callback what is to be told of it.
func told(c *membership.Callback) string {
	return fmt.Sprintf("%v of %d partitions", c.Kind, len(c.Partitions))
}
