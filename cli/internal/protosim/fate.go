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
	Noticed    Phase = "noticed"    // the round has begun, and no member knows
	Heartbeats Phase = "heartbeats" // half of the members were told by a heartbeat
	Joins      Phase = "joins"      // half of the members have joined again
	Stored     Phase = "stored"     // generation and assignment are in the log, and nobody was answered
	Answers    Phase = "answers"    // half of the members have their assignment
)

// Phases lists them all, in that order.
func Phases() []Phase { return []Phase{Noticed, Heartbeats, Joins, Stored, Answers} }

// A fate is when a coordinator dies, and what it was at when it did.
type fate struct {
	phase    Phase
	takeover time.Duration // until another coordinates
	half     int           // of the members that were there before the round
	told     int           // by heartbeats
	joined   int           // again, of those

	met    bool
	at     time.Duration
	state  coordinator.State
	behind coordinator.GroupRecord // what the successor finds
}

// dies says whether the coordinator does behind a step, before it answers anybody.
func (b *broker) dies(in coordinator.Input, out *coordinator.Output) bool {
	f := b.fate
	if f == nil || f.met {
		return false
	}
	state, _, _ := b.machine.State(groupName)
	switch f.phase {
	case Noticed:
		f.met = state == coordinator.Preparing
	case Joins:
		if r, ok := in.(coordinator.Received); ok && state == coordinator.Preparing {
			if j, ok := r.Request.(wire.Join); ok && j.MemberID != "" && b.pending[r.ID].p.older {
				f.joined++
			}
		}
		f.met = f.joined >= f.half
	case Stored:
		for _, r := range out.Append {
			if g, ok := r.(coordinator.GroupRecord); ok && len(g.Members) > 0 && state == coordinator.Stable {
				f.met = true
			}
		}
	case Heartbeats, Answers:
	}
	if f.met {
		b.die(state)
	}
	return f.met
}

// diesBefore says whether the coordinator does before it sends an answer.
func (b *broker) diesBefore(i int, out *coordinator.Output) bool {
	f := b.fate
	if f == nil || f.met {
		return false
	}
	switch body := out.Replies[i].Body.(type) {
	case wire.HeartbeatReply:
		if f.phase == Heartbeats && body.Code == wire.RebalanceInProgress {
			if f.told++; f.told == f.half {
				b.c.after(0, b.dieNow) // when this one is told
			}
		}
	case wire.SyncReply:
		f.met = f.phase == Answers && body.Code == wire.None && i >= (len(out.Replies)+1)/2
	}
	if f.met {
		state, _, _ := b.machine.State(groupName)
		b.die(state)
	}
	return f.met
}

// dieNow ends the coordinator, unless it has died.
func (b *broker) dieNow() {
	if !b.fate.met {
		b.fate.met = true
		state, _, _ := b.machine.State(groupName)
		b.die(state)
	}
}

// die ends the coordinator. Its connections break, and another takes over in some time, by what is in the log.
func (b *broker) die(state coordinator.State) {
	f, c := b.fate, b.c
	f.at, f.state = c.now, state
	for _, r := range b.log {
		if g, ok := r.(coordinator.GroupRecord); ok {
			f.behind = g
		}
	}
	b.up = false
	b.pending = map[uint64]origin{}
	c.note("coordinator", "", "dies", c.now, c.now)
	for _, p := range c.order {
		for _, lane := range []membership.Lane{membership.Group, membership.Offsets} {
			p.lose(origin{p: p, lane: int(lane), serial: p.serials[lane]})
		}
	}
	c.after(f.takeover, func() {
		b.node++
		b.elect()
		c.note("coordinator", "", fmt.Sprintf("the new coordinator loaded generation %d with %d members",
			f.behind.Generation, len(f.behind.Members)), c.now, c.now)
	})
}
