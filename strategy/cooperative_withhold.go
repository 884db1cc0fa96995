package strategy

import (
	"cmp"
	"slices"

	"github.com/assignkit/assignkit/internal/alias"
)

// A withholder collects the partitions that must wait for the next round.
type withholder struct {
	table    *Table
	provider UnitProvider // nil unless some partitions must be withheld together
	// units has an entry for each set of partitions that is withheld together.
	// The value is a partition of the set that another member still owns.
	units map[unitKey]int32
	held  []withheldPartition
	lists int32Arena
}

type withheldPartition struct {
	number, member int32
	with           int32 // a still-owned partition that must move together with this partition, or NoOwner
}

// A unitKey identifies partitions that move together to one member; see
// [UnitProvider].
type unitKey struct {
	member int32
	name   string
}

// ownedByOther reports whether partition number i is disputed or belongs to
// another member.
func (w *withholder) ownedByOther(member, i int32) bool {
	owner := w.table.owner[i]
	return owner != NoOwner && owner != member && owner != unsubscribed(member)
}

// unit returns the unit of partition number i, as assigned to member.
func (w *withholder) unit(member, i int32) unitKey {
	topic, p := w.table.Locate(int(i))
	return unitKey{member, w.provider.Unit(w.table.Group, &w.table.Group.Topics[topic], p)}
}

// findWithheldUnits finds the sets of partitions that must move together but
// are still partly owned by another member, and stores them in w.units.
func (w *withholder) findWithheldUnits(assignment *Assignment) {
	w.units = map[unitKey]int32{}
	for m := range w.table.Group.Members {
		list := assignment.Members[w.table.Group.Members[m].ID]
		if w.table.keepsAll(m, list) {
			continue
		}

		w.table.eachPartition(list, func(i int32) {
			if !w.ownedByOther(int32(m), i) {
				return
			}
			if unit := w.unit(int32(m), i); unit.name != "" {
				if _, known := w.units[unit]; !known {
					w.units[unit] = i
				}
			}
		})
	}
}

// waitsForUnit reports whether partition number i must wait for a partition
// that moves together with it, and returns that other partition.
func (w *withholder) waitsForUnit(member, i int32) (wait bool, with int32) {
	if w.table.Owner(int(i)) == int(member) {
		return false, NoOwner // never withhold a partition from its current owner
	}

	cause, ok := w.units[w.unit(member, i)]
	if !ok {
		return false, NoOwner
	}
	return true, cause
}

// filter returns a member's list without its withheld partitions, and reports
// whether there were any. The list that it returns is valid only if so.
func (w *withholder) filter(member int32, list []TopicPartitions) (left []TopicPartitions, changed bool) {
	if !w.mayWithholdAny(member, list) {
		return nil, false // as for most members in most rebalances
	}

	before := len(w.held)
	for _, entry := range list {
		// An unknown or empty topic stays, for validation to report.
		topic := w.table.names.find(entry.Topic)
		if topic >= 0 && len(entry.Partitions) > 0 {
			entry.Partitions = w.partitions(member, topic, entry.Partitions)
			if len(entry.Partitions) == 0 {
				continue
			}
		}

		if left == nil {
			left = make([]TopicPartitions, 0, len(list))
		}
		left = append(left, entry)
	}
	return left, len(w.held) > before
}

// mayWithholdAny reports whether any partition in a member's list could have to
// wait.
func (w *withholder) mayWithholdAny(member int32, list []TopicPartitions) bool {
	var owned []TopicPartitions
	if w.table.tidy[member] {
		owned = w.table.Group.Members[member].Owned
	}

	for _, entry := range list {
		// An entry that shares its slice with a valid claim is the member's
		// already. Checking those too makes sticky's BenchmarkGrid up to a
		// fifth slower.
		skipped, found := searchTopic(owned, entry.Topic)
		owned = owned[skipped:]
		if found {
			kept := alias.Same(owned[0].Partitions, entry.Partitions)
			owned = owned[1:]
			if kept {
				continue
			}
		}

		if w.mayWithhold(member, w.table.names.find(entry.Topic), entry.Partitions) {
			return true
		}
	}
	return false
}

// mayWithhold reports whether any of a topic's listed partitions could have to
// wait. The topic is negative if it is unknown.
func (w *withholder) mayWithhold(member, topic int32, partitions []int32) bool {
	if topic < 0 || len(partitions) == 0 {
		return false
	}
	if w.provider != nil {
		return true // even a free partition can wait for its unit
	}

	owners := w.table.owner[w.table.base[topic]:w.table.base[topic+1]]
	for _, p := range partitions {
		if p >= 0 && int(p) < len(owners) && owners[p] != member && owners[p] != NoOwner {
			return true
		}
	}
	return false
}

// partitions adds one topic's withheld partitions to w.held, and returns the
// remaining partitions.
func (w *withholder) partitions(member, topic int32, list []int32) []int32 {
	base := w.table.base[topic]
	count := w.table.base[topic+1] - base
	left := w.lists.empty(len(list))
	if cap(w.held)-len(w.held) < len(list) {
		w.held = slices.Grow(w.held, max(len(list), len(w.held), 64))
	}

	for _, partition := range list {
		// A partition that does not exist stays, for validation to report.
		wait := false
		with := int32(NoOwner)
		if partition >= 0 && partition < count {
			wait = w.ownedByOther(member, base+partition)
			if !wait && w.provider != nil {
				wait, with = w.waitsForUnit(member, base+partition)
			}
		}

		if wait {
			w.held = append(w.held, withheldPartition{base + partition, member, with})
		} else {
			left = append(left, partition)
		}
	}
	return left
}

// list returns the withheld partitions, sorted by topic and partition.
func (w *withholder) list() []Unassigned {
	w.sort()

	table := w.table
	out := make([]Unassigned, len(w.held))
	topic := 0
	for k, held := range w.held {
		// The numbers ascend, so the topic only moves forward.
		for held.number >= table.base[topic+1] {
			topic++
		}

		entry := &out[k]
		entry.Topic = table.Group.Topics[topic].Name
		entry.Partition = held.number - table.base[topic]
		entry.Reason = ReasonWithheld
		entry.For = table.Group.Members[held.member].ID
		if held.with != NoOwner {
			entry.With = new(table.Name(int(held.with)))
		}
	}
	return out
}

// sort sorts w.held by partition number, and then by member.
func (w *withholder) sort() {
	// A pigeonhole sort visits every partition of the group, so it pays only if
	// many are withheld. Without it, sticky's BenchmarkGrid is over 50%
	// slower when many members join.
	if len(w.held) >= w.table.Len()/32 {
		if sorted, ok := pigeonholeSort(w.held, w.table.Len()); ok {
			w.held = sorted
			return
		}
	}

	slices.SortFunc(w.held, func(a, b withheldPartition) int {
		return cmp.Or(cmp.Compare(a.number, b.number), cmp.Compare(a.member, b.member))
	})
}

// pigeonholeSort returns a copy of held, sorted by partition number. It fails
// if a number occurs twice, which happens only in an invalid assignment.
func pigeonholeSort(held []withheldPartition, partitions int) (sorted []withheldPartition, ok bool) {
	places := make([]int32, partitions) // an index into held plus 1, or 0
	for i, partition := range held {
		if places[partition.number] != 0 {
			return nil, false
		}
		places[partition.number] = int32(i) + 1
	}

	sorted = make([]withheldPartition, 0, len(held))
	for _, place := range places {
		if place > 0 {
			sorted = append(sorted, held[place-1])
		}
	}
	return sorted, true
}
