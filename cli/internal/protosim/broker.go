package protosim

import (
	"time"

	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// initialDelay is how long an empty group's first rebalance waits for more
// members. It is Kafka's default for group.initial.rebalance.delay.ms.
const initialDelay = 3 * time.Second

// A broker hosts the group coordinator.
type broker struct {
	c         *classic
	node      int32
	epoch     int
	up        bool
	machine   *coordinator.Machine
	log       []coordinator.Record
	pending   map[uint64]origin
	ids       uint64
	wakeAt    time.Duration
	crashPlan *crashPlan // nil if the coordinator never crashes
}

// An origin identifies the process and connection that sent a request.
type origin struct {
	p      *process
	lane   int
	serial int // identifies the connection
	id     uint64
}

func newBroker(c *classic) *broker {
	b := &broker{c: c}
	b.elect()
	return b
}

// elect starts a new coordinator and replays the log into it.
func (b *broker) elect() {
	b.machine = coordinator.New(coordinator.Config{SessionMin: 1, InitialDelay: initialDelay})
	b.pending = map[uint64]origin{}
	b.wakeAt = coordinator.Never
	b.up = true
	b.epoch++
	b.step(coordinator.Elected{Epoch: b.epoch})
	b.step(coordinator.Replayed{Records: b.log})
}

func (b *broker) receive(o origin, body wire.Request) {
	b.ids++
	b.pending[b.ids] = o
	b.step(coordinator.Received{ID: b.ids, Request: body})
}

func (b *broker) step(in coordinator.Input) {
	out := b.machine.Step(b.c.now, in)
	b.log = append(b.log, out.Append...)
	if b.dies(in, &out) {
		return
	}
	for i, r := range out.Replies {
		if b.diesBefore(i, &out) {
			return
		}
		o := b.pending[r.ID]
		delete(b.pending, r.ID)
		if h, ok := r.Body.(wire.HeartbeatReply); !ok || h.Code != wire.None {
			b.c.requests++
		}
		o.p.deliver(o, r.Body)
	}
	if out.Wake != coordinator.Never && (out.Wake < b.wakeAt || b.wakeAt <= b.c.now) {
		b.wakeAt = out.Wake
		machine := b.machine
		b.c.at(out.Wake, func() {
			if b.machine == machine && b.up && b.wakeAt == out.Wake {
				b.wakeAt = coordinator.Never
				b.step(coordinator.Tick{})
			}
		})
	}
}

func (b *broker) generation() int32 {
	_, generation, _ := b.machine.State(groupName)
	return generation
}

// stable returns the number of members, and whether the coordinator is up with
// no rebalance in progress.
func (b *broker) stable() (members int, stable bool) {
	state, _, members := b.machine.State(groupName)
	return members, b.up && (state == coordinator.Stable || state == coordinator.Empty)
}
