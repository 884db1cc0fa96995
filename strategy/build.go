package strategy

import (
	"fmt"
	"slices"
)

// Assignment builds an [Assignment] from a list of owners. owner[i] is the
// index of the member that gets partition number i, or negative if that
// partition is unassigned. The caller must add unassigned partitions to
// Unassigned, with their reasons. Assignment panics if owner is shorter than
// [Table.Len].
//
// If a member keeps exactly the partitions that it claims, the result reuses
// the member's Owned list. A rebalance with few moves therefore copies little
// data.
func (t *Table) Assignment(owner []int32) Assignment {
	if len(owner) < t.Len() {
		panic(fmt.Sprintf("strategy: Table.Assignment: len(owner) is %d, but the group has %d partitions; "+
			"start from Table.Unowned", len(owner), t.Len()))
	}

	members := t.Group.Members
	drafts, changed := t.draft(owner)
	lists := t.newListWriter(owner, drafts)
	patches := t.newPatcher(owner, drafts, changed)

	assignment := Assignment{Members: make(map[string][]TopicPartitions, len(members))}
	for m := range members {
		list := members[m].Owned
		draft := &drafts[m]
		if draft.rebuild {
			written := lists.next(draft)
			// An empty list that stays empty is reused, even if it is nil.
			if len(written) > 0 || len(list) > 0 {
				list = written
			}
		} else if draft.gains+draft.losses > 0 {
			list = patches.next(draft, list)
		}
		assignment.Members[members[m].ID] = list
	}
	return assignment
}

// A draft tracks one member's partition list while Table.Assignment builds it.
// An unchanged list is reused. A [patcher] updates a list with few changes, and
// a [listWriter] rebuilds any other list.
type draft struct {
	gains, losses int32
	rebuild       bool // write the list from scratch instead of patching Owned

	change        int32 // next free index in patcher.changes
	entry, number int32 // next free indexes in listWriter.entries and listWriter.numbers
	topic         int32 // topic of the last entry written, or NoOwner
	from          int32 // the index in listWriter.numbers at which the last entry starts
}

// draft compares the new owners with the current owners, and decides how to
// build each member's list. If at most a quarter of the partitions change
// owner, it also returns those partitions' numbers. If more partitions change,
// every changed list is rebuilt instead of patched. A list is always rebuilt if
// its member's claims are invalid or unsorted; see [Table.Tidy].
func (t *Table) draft(owner []int32) (drafts []draft, changed []int32) {
	drafts = make([]draft, len(t.tidy))
	maxPatched := len(owner) / 4
	if t.claimed {
		// One change beyond the maximum shows that there are too many.
		changed = countChanges(drafts, t.owner[:len(owner)], owner, maxPatched+1)
	}

	few := len(changed) <= maxPatched
	for m := range drafts {
		draft := &drafts[m]
		draft.rebuild = !t.claimed || !t.tidy[m] || !few && draft.gains+draft.losses > 0
	}
	if !few {
		return drafts, nil
	}
	return drafts, changed
}

// countChanges counts the partitions that each member gains and loses. It lists
// the partitions that change owner, by partition number, up to the given limit.
func countChanges(drafts []draft, was, now []int32, limit int) (changed []int32) {
	// Most owners stay, so skip equal blocks, which compare fastest as arrays.
	// That saves up to a tenth in sticky's BenchmarkGrid.
	const block = 32
	for from := 0; from < len(now); from += block {
		to := min(from+block, len(now))
		if to-from == block && *(*[block]int32)(now[from:]) == *(*[block]int32)(was[from:]) {
			continue
		}

		for i := from; i < to; i++ {
			if was[i] == now[i] {
				continue
			}
			if m := was[i]; m >= 0 {
				drafts[m].losses++
			}
			if m := now[i]; m >= 0 {
				drafts[m].gains++
			}

			if len(changed) == limit {
				continue
			}
			if len(changed) == cap(changed) {
				// Estimate the final length from the changes so far.
				changed = slices.Grow(changed, min(limit-len(changed), block+len(changed)*(len(now)/to)))
			}
			changed = append(changed, int32(i))
		}
	}
	return changed
}

// eachPartition calls visit with the number of each partition in list. It skips
// partitions that the group does not have.
func (t *Table) eachPartition(list []TopicPartitions, visit func(i int32)) {
	for k := range list {
		topic := t.names.find(list[k].Topic)
		if topic < 0 {
			continue
		}

		base := t.base[topic]
		count := t.base[topic+1] - base
		for _, p := range list[k].Partitions {
			if p >= 0 && p < count {
				visit(base + p)
			}
		}
	}
}

// Owners is the inverse of [Table.Assignment]. For each partition number it
// returns the member that gets the partition in the assignment, or NoOwner. If
// a partition is assigned to several members, the last member wins; [Validate]
// reports such duplicates.
func (t *Table) Owners(a *Assignment) []int32 {
	owner := t.Unowned()
	unchanged := make([]bool, len(t.Group.Members))
	for m := range t.Group.Members {
		list := a.Members[t.Group.Members[m].ID]

		// Most members keep their very list, whose topics need no second lookup.
		unchanged[m] = t.keepsAll(m, list)
		if !unchanged[m] {
			t.eachPartition(list, func(i int32) { owner[i] = int32(m) })
		}
	}

	for i, keeper := range t.owner {
		if keeper >= 0 && unchanged[keeper] {
			owner[i] = max(owner[i], keeper)
		}
	}
	return owner
}
