package strategy

import (
	"cmp"
	"slices"
)

// A withholder decides what has to wait, and notes it.
type withholder struct {
	table    *Table
	provider UnitProvider     // nil if no unit waits
	units    map[unitOf]int32 // units that wait, each with a partition that is still owned elsewhere
	held     []heldBack
	lists    numberLists
}

// heldBack is a partition that waits.
type heldBack struct {
	number, member int32
	with           int32 // the partition of its unit for whose sake it waits, or NoOwner
}

// unitOf is a unit of partitions that are to go to one member.
type unitOf struct {
	member int32
	name   string
}

// elsewhere says whether somebody else owns partition number i, or two claim it.
func (w *withholder) elsewhere(member, i int32) bool {
	o := w.table.owner[i]
	return o != NoOwner && o != member && o != gone(member)
}

func (w *withholder) unit(member, i int32) unitOf {
	topic, p := w.table.Locate(int(i))
	return unitOf{member, w.provider.Unit(w.table.Group, &w.table.Group.Topics[topic], p)}
}

// noteUnits finds the units that wait.
func (w *withholder) noteUnits(a *Assignment) {
	w.units = map[unitOf]int32{}
	for m := range w.table.Group.Members {
		list := a.Members[w.table.Group.Members[m].ID]
		if w.table.keepsAll(m, list) {
			continue
		}
		w.table.eachOf(list, func(i int32) {
			if !w.elsewhere(int32(m), i) {
				return
			}
			if u := w.unit(int32(m), i); u.name != "" {
				if _, known := w.units[u]; !known {
					w.units[u] = i
				}
			}
		})
	}
}

// waitsForUnit says whether partition number i, which nobody else owns, must not go to member yet, and for the sake of which other partition.
func (w *withholder) waitsForUnit(member, i int32) (wait bool, with int32) {
	if w.table.Owner(int(i)) == int(member) {
		return false, NoOwner // what a member keeps need not wait for the rest of its unit
	}
	cause, ok := w.units[w.unit(member, i)]
	if !ok {
		return false, NoOwner
	}
	return true, cause
}

// filter returns list without what has to wait, and whether anything has to. Topics of which nothing has to are taken over as they are.
func (w *withholder) filter(member int32, list []TopicPartitions) (left []TopicPartitions, some bool) {
	t := w.table
	mine := t.Group.Members[member].Owned
	if !t.tidy[member] {
		mine = nil
	}
	taken, at, step := 0, int32(NoOwner), int32(1) // entries of list before taken are in left, or left out
	for k := range list {
		tp := &list[k]
		if n := keptAt(mine, tp); n >= 0 {
			mine = mine[n+1:]
			continue
		}
		if len(mine) > 0 && mine[0].Topic == tp.Topic {
			mine = mine[1:]
		}
		n := at + step
		if !t.names.is(n, tp.Topic) {
			if n = t.names.find(tp.Topic); n < 0 {
				continue
			}
		}
		step, at = n-at, n
		if w.provider == nil && allFree(t.owner[t.base[n]:t.base[n+1]], tp.Partitions, member) {
			continue
		}
		partitions := w.partitions(member, n, tp.Partitions)
		if len(partitions) == len(tp.Partitions) {
			continue
		}
		if left == nil && (taken < k || len(partitions) > 0) {
			left = make([]TopicPartitions, 0, len(list)-taken)
		}
		left, taken = append(left, list[taken:k]...), k+1
		if len(partitions) > 0 {
			left = append(left, TopicPartitions{Topic: tp.Topic, Partitions: partitions})
		}
	}
	if taken == 0 {
		return nil, false
	}
	return append(left, list[taken:]...), true
}

// keptAt finds tp itself among the next few of a member's own claims, or returns -1. Nothing in such a one is held elsewhere.
func keptAt(mine []TopicPartitions, tp *TopicPartitions) int {
	if len(tp.Partitions) == 0 {
		return -1
	}
	for k := range min(len(mine), 3) {
		if own := &mine[k]; len(own.Partitions) == len(tp.Partitions) && &own.Partitions[0] == &tp.Partitions[0] && own.Topic == tp.Topic {
			return k
		}
	}
	return -1
}

// allFree says whether all listed partitions of a topic are the member's or nobody's. Which of both cannot be foreseen, so there is no branch on it.
func allFree(owner, list []int32, member int32) bool {
	for _, p := range list {
		if uint(p) >= uint(len(owner)) || int64(owner[p]-member)*int64(owner[p]-NoOwner) != 0 {
			return false
		}
	}
	return true
}

// partitions is filter for one topic.
func (w *withholder) partitions(member, topic int32, list []int32) []int32 {
	base, count := w.table.base[topic], w.table.base[topic+1]-w.table.base[topic]
	left := w.lists.empty(len(list))
	if cap(w.held)-len(w.held) < len(list) {
		w.held = slices.Grow(w.held, max(len(list), len(w.held), 64))
	}
	for _, p := range list {
		wait, with := false, int32(NoOwner)
		if uint32(p) < uint32(count) {
			if wait = w.elsewhere(member, base+p); !wait && w.provider != nil {
				wait, with = w.waitsForUnit(member, base+p)
			}
		}
		if wait {
			w.held = append(w.held, heldBack{base + p, member, with})
		} else {
			left = append(left, p)
		}
	}
	return left
}

// list writes what was held back, in the order of topics and partitions.
func (w *withholder) list() []Unassigned {
	w.sort()
	t := w.table
	out := make([]Unassigned, len(w.held))
	topic := 0
	for k, h := range w.held {
		for h.number >= t.base[topic+1] {
			topic++
		}
		u := &out[k]
		u.Topic, u.Partition = t.Group.Topics[topic].Name, h.number-t.base[topic]
		u.Reason, u.For = ReasonWithheld, t.Group.Members[h.member].ID
		if h.with != NoOwner {
			name := t.Name(int(h.with))
			u.With = &name
		}
	}
	return out
}

// sort sorts by numbers. What is much of all partitions takes its place among them.
func (w *withholder) sort() {
	if len(w.held) >= w.table.Len()/32 {
		places := make([]int32, w.table.Len())
		twice := false
		for k, h := range w.held {
			twice = twice || places[h.number] != 0
			places[h.number] = int32(k) + 1
		}
		if !twice { // as only a faulty answer has it
			sorted := make([]heldBack, 0, len(w.held))
			for _, k := range places {
				if k > 0 {
					sorted = append(sorted, w.held[k-1])
				}
			}
			w.held = sorted
			return
		}
	}
	slices.SortFunc(w.held, func(a, b heldBack) int {
		return cmp.Or(cmp.Compare(a.number, b.number), cmp.Compare(a.member, b.member))
	})
}
