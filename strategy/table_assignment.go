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

// A patcher builds a member's new partition list by applying a few changes to
// [Member.Owned]. Unchanged topics share their partition slices with Owned,
// which makes a small rebalance cheap. Rebuilding those lists instead makes
// sticky's BenchmarkGrid up to two fifths slower.
type patcher struct {
	topics  []Topic
	changes []change          // sorted by member, topic and partition
	entries []TopicPartitions // preallocated space for the lists that are not built yet
	lists   int32Arena
}

// A change toggles a partition: it is removed from the member's list if
// present, and added otherwise.
type change struct{ topic, partition int32 }

// newPatcher groups the changed partitions by member. A partition that moves is
// a change for both its old and its new owner.
func (t *Table) newPatcher(owner []int32, drafts []draft, changed []int32) patcher {
	patches := patcher{topics: t.Group.Topics}

	// Reserve a range of changes for each patched member. Its list grows by at
	// most one entry per gained partition.
	changes := int32(0)
	entries := 0
	for m := range drafts {
		if draft := &drafts[m]; !draft.rebuild && draft.gains+draft.losses > 0 {
			draft.change = changes
			changes += draft.gains + draft.losses
			entries += min(len(t.Group.Members[m].Owned)+int(draft.gains), len(patches.topics))
		}
	}
	patches.changes = make([]change, changes)
	patches.entries = make([]TopicPartitions, entries)

	// The numbers ascend, so each member's changes come out sorted.
	topic := int32(0)
	for _, number := range changed {
		for number >= t.base[topic+1] {
			topic++
		}
		for _, m := range [2]int32{t.owner[number], owner[number]} {
			if m >= 0 && !drafts[m].rebuild {
				patches.changes[drafts[m].change] = change{topic, number - t.base[topic]}
				drafts[m].change++
			}
		}
	}
	return patches
}

// next returns a member's new list, by applying its changes to its Owned list.
func (w *patcher) next(draft *draft, owned []TopicPartitions) []TopicPartitions {
	// newPatcher has advanced draft.change to the end of the member's range.
	changes := w.changes[draft.change-draft.gains-draft.losses : draft.change]

	out := w.entries
	written := 0
	for len(changes) > 0 {
		inTopic := 1
		for inTopic < len(changes) && changes[inTopic].topic == changes[0].topic {
			inTopic++
		}

		// Topics that sort before the changed one carry over as they are.
		name := w.topics[changes[0].topic].Name
		unchanged, found := searchTopic(owned, name)
		if unchanged > 0 {
			written += copy(out[written:], owned[:unchanged])
		}
		owned = owned[unchanged:]

		var had []int32
		if found {
			had = owned[0].Partitions
			owned = owned[1:]
		}
		buffer := w.lists.empty(len(had) + inTopic)
		list := merge(buffer, had, changes[:inTopic])
		if len(list) > 0 {
			out[written] = TopicPartitions{Topic: name, Partitions: list}

			written++
		}
		changes = changes[inTopic:]
	}

	written += copy(out[written:], owned)
	w.entries = out[written:]
	// The next member's list follows, so a caller's append must reallocate.
	return out[:written:written]
}

// merge applies one topic's changes to a sorted list of partitions, and appends
// the result to dst.
func merge(dst, had []int32, changes []change) []int32 {
	for _, toggled := range changes {
		for len(had) > 0 && had[0] < toggled.partition {
			dst = append(dst, had[0])
			had = had[1:]
		}

		if len(had) > 0 && had[0] == toggled.partition {
			had = had[1:] // the member loses the partition
		} else {
			dst = append(dst, toggled.partition)
		}
	}

	dst = append(dst, had...)
	return slices.Clip(dst)
}

// searchTopic returns a topic's index or insertion point in a sorted list. The
// search is linear, because the topic is usually near the start.
func searchTopic(list []TopicPartitions, name string) (index int, found bool) {
	for i, entry := range list {
		if entry.Topic == name {
			return i, true
		}
		if entry.Topic > name {
			return i, false
		}
	}
	return len(list), false
}

// An int32Arena cuts many short slices from one allocation.
type int32Arena struct{ free []int32 }

// empty returns an empty slice with capacity n.
func (l *int32Arena) empty(n int) []int32 {
	// A larger piece saves allocations, but leaves more memory unused.
	const piece = 512
	if len(l.free) < n {
		l.free = make([]int32, max(n, piece))
	}

	list := l.free[:0:n]
	l.free = l.free[n:]
	return list
}

// A listWriter builds members' partition lists from scratch. All lists share
// two arrays, in which they are laid out in member order.
type listWriter struct {
	entries []TopicPartitions
	numbers []int32 // backing array of the entries' Partitions
	taken   int32   // number of entries already returned
}

// newListWriter builds the partition lists that must be rebuilt from scratch;
// see [draft].
func (t *Table) newListWriter(owner []int32, drafts []draft) (writer listWriter) {
	if !slices.ContainsFunc(drafts, func(d draft) bool { return d.rebuild }) {
		return writer
	}

	// First count each member's entries and partitions.
	topics := t.Group.Topics
	for m := range drafts {
		drafts[m].topic = NoOwner
	}
	for topic := range topics {
		countEntries(drafts, int32(topic), owner[t.base[topic]:t.base[topic+1]])
	}

	// Turn the counts into each member's offsets in the two shared arrays.
	var entries, numbers int32
	for m := range drafts {
		draft := &drafts[m]
		draft.topic = NoOwner
		if draft.rebuild {
			entryCount := draft.entry
			draft.entry = entries
			entries += entryCount

			numberCount := draft.number
			draft.number = numbers
			numbers += numberCount
		}
	}

	// Writing in the order of topics and partitions leaves every list sorted.
	writer.entries = make([]TopicPartitions, entries)
	writer.numbers = make([]int32, numbers)
	for topic := range topics {
		writer.write(drafts, int32(topic), &topics[topic].Name, owner[t.base[topic]:t.base[topic+1]])
	}
	return writer
}

// countEntries counts the list entries and partitions that each member needs
// for one topic, and adds them to the member's draft.
func countEntries(drafts []draft, topic int32, owner []int32) {
	for _, member := range owner {
		if member < 0 {
			continue
		}
		draft := &drafts[member]
		draft.number++
		if draft.topic != topic {
			draft.topic = topic
			draft.entry++
		}
	}
}

// write adds one topic's partitions to their owners' lists.
func (w *listWriter) write(drafts []draft, topic int32, name *string, owner []int32) {
	for partition, member := range owner {
		if member < 0 || !drafts[member].rebuild {
			continue
		}

		// The owner's first partition of the topic starts an entry.
		draft := &drafts[member]
		if draft.topic != topic {
			w.finish(draft)
			w.entries[draft.entry].Topic = *name
			draft.entry++
			draft.topic = topic
			draft.from = draft.number
		}

		w.numbers[draft.number] = int32(partition)
		draft.number++
	}
}

// finish sets the partitions of a member's last entry. It caps the slice, so
// that a caller's append cannot overwrite the next entry.
func (w *listWriter) finish(draft *draft) {
	if draft.topic >= 0 {
		w.entries[draft.entry-1].Partitions = w.numbers[draft.from:draft.number:draft.number]
	}
}

// next returns the next member's finished list. Call it in member order, once
// for each member whose list is rebuilt.
func (w *listWriter) next(draft *draft) []TopicPartitions {
	w.finish(draft)
	list := w.entries[w.taken:draft.entry:draft.entry]
	w.taken = draft.entry
	return list
}
