package protosim

import (
	"fmt"
	"time"

	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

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
	c.note(Coordinator, Coordinator, "dies", c.now, c.now)
	for _, p := range c.order {
		for _, lane := range []membership.Lane{membership.Group, membership.Offsets} {
			p.lose(origin{p: p, lane: int(lane), serial: p.serials[lane]})
		}
	}
	c.after(f.takeover, func() {
		b.node++
		b.elect()
		c.note(Coordinator, Coordinator, fmt.Sprintf("the new coordinator loaded generation %d with %d members",
			f.recovered.Generation, len(f.recovered.Members)), c.now, c.now)
	})
}
