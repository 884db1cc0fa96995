package faultsim

import (
	"time"

	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/testkit/consumergroup"
)

// groupName is the group that every simulation uses.
const groupName = "g"

// A broker is a simulated node that can become the group coordinator.
type broker struct {
	w           *World
	node        int
	incarnation int // incremented each time the broker is killed
	alive       bool
	deposed     bool // the broker was replaced as coordinator, but has not noticed
	machine     *coordinator.Machine
	stale       *consumergroup.Group // the outdated copy of the group that a replaced coordinator keeps
	wakeAt      time.Duration
}

func newBroker(w *World, node int) *broker {
	b := &broker{w: w, node: node, alive: true, wakeAt: coordinator.Never}
	b.restart()
	return b
}

func (b *broker) restart() {
	cfg := coordinator.Config{SessionMin: stoppingSession, KeepsTimeouts: b.w.opts.Seed%5 == 3}
	if b.w.opts.Seed%5 == 4 {
		cfg.SessionMin = sessionTimeout
	}
	if f := b.w.opts.Faulty.Coordinator; f != nil {
		f(&cfg)
	}
	b.machine = coordinator.New(cfg)
	b.deposed = false
	b.step(coordinator.Metadata{Partitions: b.w.partitionCounts()})
}

// step feeds an input to the coordinator's state machine and performs the
// resulting actions.
func (b *broker) step(in coordinator.Input) {
	if !b.alive {
		return
	}

	world := b.w
	oldState, oldGeneration, _ := b.machine.State(groupName)
	out := b.machine.Step(world.now, in)
	// A replaced coordinator finds out when it tries to write.
	if b.deposed && len(out.Append) > 0 {
		b.failWrite(&out)
	}

	for _, r := range out.Append {
		world.append(r)
	}
	for _, r := range out.Replies {
		world.answer(r.ID, r.Body)
	}

	// A scheduled event cannot be cancelled. It does nothing if the broker was
	// killed meanwhile, or if another timer has replaced it.
	if out.Wake < coordinator.Never && (out.Wake < b.wakeAt || b.wakeAt <= world.now) {
		b.wakeAt = out.Wake
		incarnation := b.incarnation
		world.at(out.Wake, func() {
			if b.incarnation == incarnation && b.wakeAt == out.Wake {
				b.wakeAt = coordinator.Never
				b.step(coordinator.Tick{})
			}
		})
	}

	state, newGeneration, members := b.machine.State(groupName)
	if state != oldState || newGeneration != oldGeneration {
		prefix := ""
		if b.deposed {
			prefix = "deposed "
		}
		world.note("%scoordinator: %v generation=%d members=%d", prefix, state, newGeneration, members)
		if world.killNext && state == world.killIn && world.leader == b.node {
			world.killNext = false
			world.at(world.now, world.KillCoordinator)
		}
	}
}

// elect makes a node the coordinator after a delay. Until then there is no
// coordinator.
func (w *World) elect(node int, after time.Duration) {
	w.leader = -1
	w.epoch++
	epoch := w.epoch
	w.at(w.now+after, func() {
		if epoch != w.epoch {
			return
		}
		b := w.brokers[node]
		w.leader = node
		b.resign()
		b.step(coordinator.Elected{Epoch: epoch})
		w.at(w.now+after/4, func() {
			if epoch == w.epoch {
				b.step(coordinator.Replayed{Records: w.log})
				if w.group != nil {
					w.group.Load()
				}
				w.note("broker %d coordinates", node)
			}
		})
	})
}

// KillCoordinator kills the coordinator's broker. Another takes over after a
// delay, and the killed one restarts as a follower.
func (w *World) KillCoordinator() {
	if w.leader < 0 {
		return
	}
	b := w.brokers[w.leader]
	state, _, _ := b.machine.State(groupName)
	w.note("broker %d dies, the group is %v", b.node, state)
	b.alive = false
	b.incarnation++
	b.wakeAt = coordinator.Never
	for _, p := range w.procs {
		for _, c := range p.lanes {
			if c != nil && c.node == b.node {
				c.breakOff(w.delay())
			}
		}
	}
	takes := 500 * time.Millisecond
	if w.opts.Jitter > 0 {
		takes = time.Duration(w.rng.Int64N(int64(3 * time.Second)))
	}
	next := (b.node + 1) % len(w.brokers)
	w.elect(next, takes)
	w.at(w.now+takes/2, func() {
		b.alive = true
		b.restart()
	})
}

// MoveCoordinator makes another broker the coordinator, in an orderly way.
func (w *World) MoveCoordinator() {
	if w.leader < 0 {
		return
	}
	b := w.brokers[w.leader]
	w.note("broker %d resigns", b.node)
	next := (b.node + 1) % len(w.brokers)
	w.elect(next, 50*time.Millisecond)
	b.step(coordinator.Resigned{})
}

// deleteGroup deletes the group, if it has no members.
func (w *World) deleteGroup() {
	if w.group != nil {
		w.deleteConsumerGroup()
	} else if w.leader >= 0 {
		w.brokers[w.leader].step(coordinator.Delete{Group: groupName})
	}
}

// find returns the FindCoordinator response. Any broker can serve this request.
func (w *World) find() wire.FindCoordinatorReply {
	if w.leader < 0 {
		return wire.FindCoordinatorReply{Code: wire.CoordinatorNotAvailable, Node: -1}
	}
	return wire.FindCoordinatorReply{Node: int32(w.leader)}
}
