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

// waits says whether partition number i must not go to member yet, and for the sake of which other partition, if any.
func (w *withholder) waits(member, i int32) (wait bool, with int32) {
	if w.elsewhere(member, i) {
		return true, NoOwner
	}
	if w.provider == nil || w.table.Owner(int(i)) == int(member) {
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
	mine := w.table.Group.Members[member].Owned
	if !w.table.tidy[member] {
		mine = nil
	}
	at, step := int32(NoOwner), int32(1)
	for k, tp := range list {
		var kept bool
		if mine, kept = passKept(mine, &tp); kept {
			if some {
				left = append(left, tp)
			}
			continue
		}
		if n := w.table.names.guess(at+step, tp.Topic); n >= 0 {
			step, at = n-at, n
			if partitions := w.partitions(member, n, tp.Partitions); len(partitions) < len(tp.Partitions) {
				if !some {
					left, some = append(make([]TopicPartitions, 0, len(list)), list[:k]...), true
				}
				if tp.Partitions = partitions; len(partitions) == 0 {
					continue
				}
			}
		}
		if some {
			left = append(left, tp)
		}
	}
	if len(left) == 0 {
		left = nil
	}
	return left, some
}

// passKept says whether tp is the next of a member's own claims, or soon after it: nothing in it is held elsewhere. It returns the claims behind
// it.
func passKept(mine []TopicPartitions, tp *TopicPartitions) ([]TopicPartitions, bool) {
	for k := range min(len(mine), 3) {
		own := &mine[k]
		if len(own.Partitions) == len(tp.Partitions) && len(tp.Partitions) > 0 && &own.Partitions[0] == &tp.Partitions[0] && own.Topic == tp.Topic {
			return mine[k+1:], true
		}
	}
	if len(mine) > 0 && mine[0].Topic == tp.Topic {
		mine = mine[1:]
	}
	return mine, false
}

// partitions is filter for one topic.
func (w *withholder) partitions(member, topic int32, list []int32) []int32 {
	base, count := w.table.base[topic], w.table.base[topic+1]-w.table.base[topic]
	owner := w.table.owner[base : base+count]
	left, copied := list, false
	for k, p := range list {
		if uint(p) < uint(len(owner)) && owner[p] != member && (owner[p] != NoOwner || w.provider != nil) {
			if wait, with := w.waits(member, base+p); wait {
				w.held = append(w.held, heldBack{base + p, member, with})
				if !copied {
					left, copied = append(w.lists.empty(len(list)), list[:k]...), true
				}
				continue
			}
		}
		if copied {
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
