package faultsim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// Unsettled returns why the group has not settled, or "". In a settled group,
// every live member is stable and agrees with a working coordinator. Each
// partition is delivered to exactly one member, the one that the assignor
// chooses.
func (w *World) Unsettled() string {
	machine := w.coordinator()
	if machine == nil || machine.Phase() != coordinator.Ready {
		return "no coordinator"
	}

	// Under the consumer protocol, w.group has the membership instead.
	state, generation, members := machine.State(groupName)
	if g := w.group; g != nil {
		g.Expire()
		state = g.ClassicState()
		generation = g.Epoch()
		members = g.Size()
	}

	alive := w.living()
	if len(alive) == 0 {
		if members > 0 {
			return fmt.Sprintf("%d members that are gone", members)
		}
		return ""
	}
	if state != coordinator.Stable || members != len(alive) {
		return fmt.Sprintf("the group is %v with %d members, %d live", state, members, len(alive))
	}

	owner := map[strategy.TopicPartition]*Process{}
	for _, process := range alive {
		if process.Machine.State() != membership.Stable || process.Machine.Generation() != generation ||
			process.app.running != nil || w.now < process.paused {
			return fmt.Sprintf("%s is %s", process.Name, process.Machine.Describe())
		}
		if len(process.app.preparing) > 0 {
			return fmt.Sprintf("%s still prepares %d partitions", process.Name, len(process.app.preparing))
		}
		for _, tp := range process.Machine.Owned() {
			if other := owner[tp]; other != nil {
				return fmt.Sprintf("%s-%d is delivered to %s and %s", tp.Topic, tp.Partition, other.Name, process.Name)
			}
			if !process.app.delivered[tp] {
				return fmt.Sprintf("%s does not deliver %s-%d", process.Name, tp.Topic, tp.Partition)
			}
			owner[tp] = process
			if why := process.app.misses(tp); why != "" {
				return why
			}
		}
	}

	// A partition needs an owner only if a live member subscribes to it and the
	// assignor has not left it out.
	for _, tp := range w.partitions() {
		read := slices.ContainsFunc(alive, func(p *Process) bool { return slices.Contains(p.reads(), tp.Topic) })
		if owner[tp] == nil && read && !w.leavesOut(tp) {
			return fmt.Sprintf("nobody works on %s-%d", tp.Topic, tp.Partition)
		}
	}

	// The owners must also be the right ones. A fresh run can confirm that only
	// for a client-side assignor whose results repeat.
	if w.group != nil {
		return w.offTarget(alive)
	}
	if w.user != nil && !w.user.repeats {
		return w.differsFromDecision(alive)
	}
	return w.disagrees(machine, alive)
}

// disagrees compares the members' partitions with a fresh run of the assignor.
func (w *World) disagrees(m *coordinator.Machine, alive []*Process) string {
	a := assignors[m.Protocol(groupName)]
	g := &strategy.Group{Name: groupName, Topics: describeTopics(w.counts())}
	for _, p := range alive {
		id, generation, _ := p.Machine.Identity()
		g.Members = append(g.Members, strategy.Member{ID: id, InstanceID: p.Instance, Rack: p.spec.Rack,
			Topics: p.reads(), Draining: p.draining, Capacity: p.saidCapacity(),
			Owned: p.claims(), Generation: generation})
	}
	answer, err := a.Assign(context.Background(), g)
	if err != nil {
		return err.Error()
	}
	for _, p := range alive {
		id, _, _ := p.Machine.Identity()
		if got, want := p.claims(), answer.Members[id]; !partitionlist.Equal(got, want) {
			return fmt.Sprintf("%s has %v, the assignor says %v", p.Name, got, want)
		}
	}
	return ""
}

func (p *Process) claims() []strategy.TopicPartitions {
	return p.Machine.(*membership.Machine).Claims()
}

// living returns the running processes.
func (w *World) living() []*Process {
	return slices.DeleteFunc(slices.Clone(w.procs), func(p *Process) bool { return !p.alive })
}

// Settle advances time until the group has stayed settled for about a second.
// It records a violation if the group does not settle within the given time.
// A member that is falsely told to hand its partitions back rests as after a
// failed trial. The time then counts from the end of that rest.
func (w *World) Settle(within time.Duration) {
	const step, calm = 250 * time.Millisecond, 4
	for began, quiet := w.now, 0; quiet < calm; {
		if w.Unsettled() == "" {
			quiet++
		} else {
			quiet = 0
			if w.now >= max(began, w.restsUntil)+within {
				w.fault("not settled within %v: %s", within, w.Unsettled())
			}
		}
		if len(w.faults) > 0 {
			return
		}
		w.Run(w.now + step)
	}
	if w.group != nil {
		w.checkQuiet()
	}
	if w.user != nil {
		w.checkAtRest()
	}
}
