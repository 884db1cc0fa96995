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

// DefaultTakeover is Kafka's default time to detect a dead broker and replace
// it as coordinator (broker.session.timeout.ms).
const DefaultTakeover = 9 * time.Second

// A FailoverResult describes a rebalance during which the coordinator crashed.
// Its times are relative to the start of the change.
type FailoverResult struct {
	Phase Phase
	Died  time.Duration     // time of the crash
	State coordinator.State // group state at the crash
	// Read is the record that the new coordinator loaded from the log: the last
	// generation that received assignments.
	Read     coordinator.GroupRecord
	Cost     Cost
	Calm     Cost      // cost of the same change without a crash
	Final    int32     // final generation
	Members  []Witness // the events that each member saw, with members in join order
	Messages []Message // all messages except routine heartbeats and offset requests
}

// A Witness lists the events that one member saw during a failover.
type Witness struct {
	Member string
	Seen   []Observation
}

// An Observation is an event that one member saw during a failover.
type Observation struct {
	At   time.Duration
	Text string
}

// Coordinator names the coordinator in a [Message]. No member has an empty id.
const Coordinator = ""

// A Message is a request or a response. If From and To are both [Coordinator],
// the Message instead describes an event within the coordinator.
type Message struct {
	Sent     time.Duration
	From, To string
	Text     string
}

// Failover forms a group of members and applies change. The coordinator crashes
// in the given phase, and a new coordinator starts after the takeover delay.
func Failover(ctx context.Context, cfg Config, topics []strategy.Topic, assignor strategy.Assignor,
	members []strategy.Member, change Change, phase Phase, takeover time.Duration) (*FailoverResult, error) {
	if !cfg.Protocol.Classic() {
		return nil, fmt.Errorf("%w: coordinator failover is not supported for %s; use %s, %s or %s", ErrConfig,
			cfg.Protocol, Eager, Cooperative, HandOver)
	}
	if takeover < 0 {
		return nil, fmt.Errorf("%w: invalid takeover time %v", ErrConfig, takeover)
	}

	simulate := func(plan *crashPlan) (*classic, Cost, error) {
		group, err := New(cfg, topics, assignor)
		if err != nil {
			return nil, Cost{}, err
		}
		defer group.Close(ctx)
		simulated := group.simulator.(*classic)
		if _, err := simulated.apply(ctx, &Change{Join: members}); err != nil {
			return nil, Cost{}, err
		}

		// In some phases, the crash comes once half of the existing members
		// have got that far. It is armed only as the change starts. A non-nil
		// list of messages turns recording on.
		for _, p := range simulated.order {
			p.older = true
		}
		if plan != nil {
			plan.half = max(1, len(simulated.order)/2)
			simulated.beforeChange = func() {
				simulated.broker.crashPlan = plan
				simulated.messages = []Message{}
				simulated.began = simulated.now
			}
		}
		cost, err := simulated.apply(ctx, &change)
		return simulated, cost, err
	}

	// The same change without a crash, and with the same seed, is the baseline.
	_, calm, err := simulate(nil)
	if err != nil {
		return nil, err
	}

	crash := &crashPlan{phase: phase, takeover: takeover}
	run, cost, err := simulate(crash)
	if err != nil {
		return nil, err
	}
	if !crash.fired {
		return nil, fmt.Errorf("%w %q", ErrNoPhase, phase)
	}

	result := &FailoverResult{
		Phase: phase, Died: crash.at - run.began, State: crash.state, Read: crash.recovered, Cost: cost, Calm: calm,
		Final: run.broker.generation(), Messages: run.messages,
	}
	for _, p := range run.order {
		result.Members = append(result.Members, Witness{Member: p.spec.ID, Seen: p.seen})
	}
	return result, nil
}

// note records a message, if recording is on.
func (c *classic) note(from, to, text string) {
	if c.messages != nil {
		c.messages = append(c.messages, Message{Sent: c.now - c.began, From: from, To: to, Text: text})
	}
}

// observe records an event that the member saw, if recording is on.
func (p *process) observe(text string) {
	if p.c.messages != nil && !p.gone {
		p.seen = append(p.seen, Observation{At: p.c.now - p.c.began, Text: text})
	}
}

// describeMessage labels a request or response. It returns "" for routine
// heartbeats, offset commits and offset fetches.
func describeMessage(body any) string {
	switch message := body.(type) {
	case wire.HeartbeatReply:
		if message.Code == wire.None {
			return ""
		}
	case wire.Heartbeat, wire.Commit, wire.CommitReply, wire.Fetch, wire.FetchReply:
		return ""

	case wire.Join:
		return "JoinGroup"
	case wire.Sync:
		if len(message.Assignments) > 0 {
			return "SyncGroup with the assignment"
		}
		return "SyncGroup"
	case wire.Leave:
		return "LeaveGroup"
	case wire.FindCoordinator:
		return "FindCoordinator"

	case wire.JoinReply:
		if message.Code == wire.None {
			return fmt.Sprintf("JoinGroup: generation %d", message.Generation)
		}
		return "JoinGroup: " + message.Code.String()
	case wire.SyncReply:
		if message.Code == wire.None {
			return "SyncGroup: assignment"
		}
	case wire.FindCoordinatorReply:
		if message.Code == wire.None {
			return fmt.Sprintf("FindCoordinator: broker %d", message.Node)
		}
	}

	return wire.Describe(body)
}

func describeCallback(c *membership.Callback) string {
	return fmt.Sprintf("%v of %d partitions", c.Kind, len(c.Partitions))
}

// A Phase is a moment of a rebalance at which its coordinator may die.
type Phase string

// The phases, in the order in which they come.
const (
	Noticed    Phase = "noticed"    // the rebalance has begun, but no member knows yet
	Heartbeats Phase = "heartbeats" // half of the members have received REBALANCE_IN_PROGRESS
	Joins      Phase = "joins"      // half of the members have joined again
	Stored     Phase = "stored"     // the assignment is in the log, but no member has received it
	Answers    Phase = "answers"    // half of the members have their assignment
)

// Phases returns all phases in chronological order.
func Phases() []Phase { return []Phase{Noticed, Heartbeats, Joins, Stored, Answers} }

// A crashPlan specifies when the coordinator crashes, and records the group's
// state at the crash.
type crashPlan struct {
	phase    Phase
	takeover time.Duration // delay before the new coordinator starts
	half     int           // half the group's size before the change
	notified int           // REBALANCE_IN_PROGRESS responses so far
	joined   int           // existing members that have rejoined

	fired     bool
	at        time.Duration
	state     coordinator.State
	recovered coordinator.GroupRecord // the record that the new coordinator loads
}

// dies crashes the coordinator and returns true if the rebalance has reached
// the phase chosen in crashPlan. It runs before the coordinator's responses
// (out) are sent.
func (b *broker) dies(in coordinator.Input, out *coordinator.Output) bool {
	f := b.crashPlan
	if f == nil || f.fired {
		return false
	}
	state, _, _ := b.machine.State(groupName)
	switch f.phase {
	case Noticed:
		f.fired = state == coordinator.Preparing
	case Joins:
		if r, ok := in.(coordinator.Received); ok && state == coordinator.Preparing {
			if j, ok := r.Request.(wire.Join); ok && j.MemberID != "" && b.pending[r.ID].p.older {
				f.joined++
			}
		}
		f.fired = f.joined >= f.half
	case Stored:
		for _, r := range out.Append {
			if g, ok := r.(coordinator.GroupRecord); ok && len(g.Members) > 0 && state == coordinator.Stable {
				f.fired = true
			}
		}
	case Heartbeats, Answers:
	}
	if f.fired {
		b.die(state)
	}
	return f.fired
}

// diesBefore is like [broker.dies], but runs just before response i is sent.
func (b *broker) diesBefore(i int, out *coordinator.Output) bool {
	f := b.crashPlan
	if f == nil || f.fired {
		return false
	}
	switch body := out.Replies[i].Body.(type) {
	case wire.HeartbeatReply:
		if f.phase == Heartbeats && body.Code == wire.RebalanceInProgress {
			f.notified++
			if f.notified == f.half {
				b.c.after(0, b.dieNow) // crash right after this response is sent
			}
		}
	case wire.SyncReply:
		f.fired = f.phase == Answers && body.Code == wire.None && i >= (len(out.Replies)+1)/2
	}
	if f.fired {
		state, _, _ := b.machine.State(groupName)
		b.die(state)
	}
	return f.fired
}

// dieNow crashes the coordinator, unless it has already crashed.
func (b *broker) dieNow() {
	if !b.crashPlan.fired {
		b.crashPlan.fired = true
		state, _, _ := b.machine.State(groupName)
		b.die(state)
	}
}

// die crashes the coordinator and breaks its connections. After the takeover
// delay, a new coordinator recovers from the log.
func (b *broker) die(state coordinator.State) {
	f, c := b.crashPlan, b.c
	f.at, f.state = c.now, state
	for _, r := range b.log {
		if g, ok := r.(coordinator.GroupRecord); ok {
			f.recovered = g
		}
	}
	b.up = false
	b.pending = map[uint64]origin{}
	c.note(Coordinator, Coordinator, "dies")
	for _, p := range c.order {
		for _, lane := range []membership.Lane{membership.Group, membership.Offsets} {
			p.lose(origin{p: p, lane: int(lane), serial: p.serials[lane]})
		}
	}
	c.after(f.takeover, func() {
		b.node++
		b.elect()
		c.note(Coordinator, Coordinator, fmt.Sprintf("the new coordinator loaded generation %d with %d members",
			f.recovered.Generation, len(f.recovered.Members)))
	})
}
