package faultsim

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// announcements holds the next owners that the leader announced in one
// rebalance.
type announcements struct {
	generation int32
	group      string // the assignor's input in that rebalance, formatted by describeGroup
	coming     map[strategy.TopicPartition]string
}

// received records the partitions whose announced next owner is this process.
func (p *Process) received(a *membership.Assigned) {
	u, _, err := protocol.DecodeUserData(a.UserData)
	if err != nil {
		p.w.fault("%s is told what makes no sense: %v", p.Name, err)
	}
	if p.spec.HandOver {
		p.told, p.toldIn = u.Coming, a.Generation
	}
}

// checkAnnouncements checks a new assignment against the next owners that the
// leader announced in the previous rebalance. The announced member must receive
// the partition, unless the group has changed. A wrong announcement wastes the
// member's prefetch.
func (w *World) checkAnnouncements(join *protocol.Join, decision *round.Decision) error {
	group := decision.Group
	assignment := &decision.Assignment
	now := announcements{generation: group.Generation, group: describeGroup(group),
		coming: map[strategy.TopicPartition]string{}}
	for _, u := range assignment.Unassigned {
		if u.For != "" {
			now.coming[strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}] = u.For
		}
	}

	// An assignor that ignores ownership also starts afresh when a member
	// begins to stop or stops waiting, which a deploy may hide from group.
	if w.user != nil {
		for _, m := range join.Members {
			now.group += fmt.Sprint(m.Draining, decision.Roles[m.ID].Role.Waits())
		}
	}

	last := w.announced
	w.announced = now

	// An announcement binds only the next generation, and only if the group is
	// the same and all members took part in the last one.
	mayChange := join.Reassign && w.user != nil
	if mayChange || last.group != now.group || now.generation != last.generation+1 ||
		slices.ContainsFunc(group.Members, func(m strategy.Member) bool { return m.Generation != last.generation }) {
		return nil
	}

	for _, process := range w.living() {
		id, _, _ := process.Machine.Identity()
		// A member expects the announced partitions only while it is in the
		// generation of the announcement.
		if process.toldIn != last.generation || process.Machine.Generation() != last.generation {
			continue
		}

		for _, partition := range partitionlist.Flatten(process.told) {
			if last.coming[partition] == id && now.coming[partition] != id &&
				!partitionlist.Contains(assignment.Members[id], partition) {
				return fmt.Errorf("%s was told that %s-%d is coming, and is not given it",
					process.Name, partition.Topic, partition.Partition)
			}
		}
	}
	return nil
}

// describeGroup formats the assignor's input, except for owned partitions.
func describeGroup(g *strategy.Group) string {
	text := []any{g.Topics}
	for _, m := range g.Members {
		text = append(text, m.ID, m.Topics, m.Draining, m.Capacity)
	}
	return fmt.Sprint(text...)
}
