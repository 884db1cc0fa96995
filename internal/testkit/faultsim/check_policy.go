package faultsim

import (
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// checkPolicy checks the partitions that members process against a
// [userAssignor], at every instant. Outside strict mode it skips the members
// that cannot commit.
func (w *World) checkPolicy() error {
	u := w.user
	if u == nil {
		return nil
	}
	type holding struct {
		by *Process
		at strategy.TopicPartition
	}
	units := map[string]holding{}
	for _, p := range w.procs {
		if !w.isActive(p) {
			continue
		}
		processing := p.Machine.Processing()
		if u.limit > 0 && len(processing) > u.limit {
			return fmt.Errorf("%s works on %d partitions, want at most %d", p.Name, len(processing), u.limit)
		}
		for _, at := range processing {
			if u.unit == nil || !w.isCurrent(p, at) {
				continue
			}
			if other, held := units[u.unit(at)]; held && other.by != p {
				return fmt.Errorf("%s works on %s-%d and %s on %s-%d, want one member for both",
					other.by.Name, other.at.Topic, other.at.Partition, p.Name, at.Topic, at.Partition)
			}
			units[u.unit(at)] = holding{p, at}
		}
	}
	return nil
}

// isCurrent reports whether a process's partition is still part of the group's
// work. The assignor knows nothing of a topic that is deleted or unsubscribed.
func (w *World) isCurrent(p *Process, at strategy.TopicPartition) bool {
	t := w.topics[at.Topic]
	return t.partitions > 0 && p.app.of[at] == t.id && slices.Contains(p.reads(), at.Topic)
}

// checkRound checks a leader's decision, and the assignment that it sends.
func (w *World) checkRound(join *protocol.Join, u *userAssignor, d *round.Decision, sent *strategy.Assignment) {
	if m := w.coordinator(); m != nil {
		state, generation, _ := m.State(groupName)
		if state == coordinator.Completing && generation == d.Group.Generation { // otherwise it is never delivered
			w.user, w.decided = u, d
		}
	}
	err := w.checkAnnouncements(join, d)
	if err != nil && !w.opts.Lies {
		w.fault("%v", err)
	}
	if u == nil && len(d.Failures) > 0 {
		w.fault("the assignor failed: %v", d.Failures[0].Err)
	}
	t, err := strategy.Tabulate(d.Group)
	if u == nil || err != nil || u.constraintsFails { // present owners may stay while constraints are unknown
		return
	}
	err = t.ValidateConstraints(sent, u.constraints(t))
	if err != nil {
		w.fault("the leader sends an assignment that breaks the constraints: %v", err)
	}
}

// differsFromDecision compares the members' partitions with the last decision,
// for an assignor that a fresh run would not confirm.
func (w *World) differsFromDecision(alive []*Process) string {
	a := &w.decided.Assignment
	if a.Withholds() {
		return "the last round withheld partitions"
	}
	for _, p := range alive {
		id, _, _ := p.Machine.Identity()
		for _, m := range w.decided.Group.Members {
			if p.Instance != "" && m.InstanceID == p.Instance { // it may have restarted since
				id = m.ID
			}
		}
		if got, want := p.claims(), a.Members[id]; !partitionlist.Equal(got, want) {
			return fmt.Sprintf("%s has %v, the leader decided %v", p.Name, got, want)
		}
	}
	return ""
}

// leavesOut reports whether a [userAssignor] has given a partition no owner.
func (w *World) leavesOut(at strategy.TopicPartition) bool {
	return w.user != nil && slices.ContainsFunc(w.decided.Assignment.Unassigned, func(u strategy.Unassigned) bool {
		return u.Topic == at.Topic && u.Partition == at.Partition
	})
}

// checkAtRest checks that a settled group with a [userAssignor] stops
// rebalancing. The end of a fault or of a member's wait may still cause a few
// rounds, so it first lets those pass.
func (w *World) checkAtRest() {
	w.opts.Idle = true
	w.Run(w.now + time.Minute)
	before := w.decided
	w.Run(w.now + 3*retryInterval + rebalanceTimeout)
	if w.decided != before && len(w.faults) == 0 {
		w.fault("the settled group rebalances again, in generation %d; want it at rest", w.decided.Group.Generation)
	}
}
