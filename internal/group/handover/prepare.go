package handover

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// Pin returns the group to pass to the assignor. If a member is preparing to
// take over a partition, Pin marks the partition as expected by that member and
// released by its owner. A sticky assignor then confirms that move instead of
// choosing another. If no member is preparing, Pin returns g.
func Pin(j *protocol.Join, g *strategy.Group) *strategy.Group {
	if !IsPreparing(j) {
		return g
	}
	t, err := strategy.Tabulate(g)
	if err != nil {
		return g // the assignor reports the invalid group
	}

	expecting, releasing := map[int][]strategy.TopicPartition{}, map[int][]strategy.TopicPartition{}
	for i, prep := range j.Preparations {
		for _, p := range partitionlist.Flatten(prep.Running, prep.Done) {
			expecting[i] = append(expecting[i], p)
			if owner := ownerOf(t, p); owner >= 0 && owner != i {
				releasing[owner] = append(releasing[owner], p)
			}
		}
	}

	pinned := &strategy.Group{
		Name: g.Name, Generation: g.Generation, Leader: g.Leader, Topics: g.Topics, Members: slices.Clone(g.Members),
	}
	for i := range pinned.Members {
		m := &pinned.Members[i]
		m.Expecting = partitionlist.Union(m.Expecting, expecting[i])
		m.Releasing = partitionlist.Union(m.Releasing, releasing[i])
	}
	return pinned
}

// A Policy is what [Arrange] must respect of an assignor. The zero value sets
// no condition.
type Policy struct {
	Units  strategy.UnitProvider // the partitions of each unit are postponed together
	Within strategy.Constraints  // these hold for present and temporary owners too
	// Changed says that the members prepare for another policy's moves, which
	// makes none of them a temporary owner.
	Changed bool
}

// NeedsPolicy reports whether the result of [Arrange] may depend on its policy.
func NeedsPolicy(j *protocol.Join, t *strategy.Table, a *strategy.Assignment) bool {
	if CanPostpone(j) {
		return a.Withholds() || IsPreparing(j)
	}
	return len(overlaps(t, a)) > 0
}

// Arrange returns the assignment to send, and each member's hints. It postpones
// a move until the new owner has finished OnPrepare, so the old owner keeps the
// partition. Other moves are announced.
//
// The table and the assignment are the assignor's input and result.
func Arrange(
	join *protocol.Join, table *strategy.Table, assignment *strategy.Assignment, policy Policy, timing Timing,
) (*strategy.Assignment, map[string]protocol.UserData) {
	if !CanPostpone(join) {
		return assignment, announce(join, table, assignment, policy.Within, timing)
	}

	// A detour gives a partition that cannot wait to a temporary owner, which
	// began to prepare it earlier.
	planner := newPostponer(join, table, assignment, policy)
	var detours map[strategy.TopicPartition]string
	if !policy.Changed {
		detours = planner.detours(assignment)
	}
	assignment = redirected(assignment, detours)
	postponed := planner.postpone(assignment, detours)

	kept := map[string][]strategy.TopicPartition{}    // by the member that reads them for now
	prepare := map[string][]strategy.TopicPartition{} // by the member that gets them later
	sent := *assignment
	sent.Unassigned = nil
	sent.Members = map[string][]strategy.TopicPartitions{}
	maps.Copy(sent.Members, assignment.Members)

	// A postponed partition stays with its owner, instead of being withheld.
	for _, unassigned := range assignment.Unassigned {
		partition := strategy.TopicPartition{Topic: unassigned.Topic, Partition: unassigned.Partition}
		if owner, ok := postponed[partition]; ok {
			kept[owner] = append(kept[owner], partition)
			prepare[unassigned.For] = append(prepare[unassigned.For], partition)
			continue
		}
		sent.Unassigned = append(sent.Unassigned, unassigned)
	}

	// A partition without an owner was assigned at once, so its detour must
	// take it from that member.
	for id, list := range assignment.Members {
		if len(detours) == 0 {
			break
		}
		remaining := slices.DeleteFunc(partitionlist.Flatten(list), func(partition strategy.TopicPartition) bool {
			via, ok := detours[partition]
			if ok {
				kept[via] = append(kept[via], partition)
				prepare[id] = append(prepare[id], partition)
			}
			return ok
		})
		sent.Members[id] = partitionlist.Union(nil, remaining)
	}

	if len(kept) == 0 {
		return &sent, announce(join, table, &sent, policy.Within, timing)
	}
	for id, list := range kept {
		sent.Members[id] = partitionlist.Union(sent.Members[id], list)
	}

	// Every member learns that moves are postponed, if its user data has room.
	hints := map[string]protocol.UserData{}
	maps.Copy(hints, announce(join, table, &sent, policy.Within, timing))
	for i := range join.Members {
		id := join.Members[i].ID
		hint := hints[id]
		hint.Postponed = &protocol.Postponed{
			Outgoing: len(kept[id]) > 0, Incoming: partitionlist.Union(nil, prepare[id]),
		}
		if !hint.Fits(assignment.UserData[id]) {
			hint.Coming = nil // prefetching is only an optimisation
		}
		if hint.Fits(assignment.UserData[id]) {
			hints[id] = hint
		}
	}
	return &sent, hints
}

// CanPostpone reports whether a member prepares, and all support postponed
// moves.
func CanPostpone(j *protocol.Join) bool {
	return slices.ContainsFunc(j.Preparations, func(p protocol.Preparation) bool { return p.Enabled }) &&
		j.AllHandOver()
}

// IsPreparing reports whether a member is preparing a partition, or has
// prepared one.
func IsPreparing(j *protocol.Join) bool {
	return slices.ContainsFunc(j.Preparations, func(p protocol.Preparation) bool {
		return len(p.Running)+len(p.Done) > 0
	})
}

// ownerOf returns the index of a partition's owner, or a negative number.
func ownerOf(t *strategy.Table, p strategy.TopicPartition) int {
	i := PartitionNumber(t, p)
	if i < 0 {
		return strategy.NoOwner
	}
	return t.Owner(i)
}
