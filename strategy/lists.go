package strategy

import "slices"

// A listWriter writes the lists of several members from scratch, one behind the other, in two allocations.
type listWriter struct {
	entries []TopicPartitions
	numbers []int32 // of partitions
	taken   int32   // entries that next has given out
}

// newListWriter writes the lists of the drafts that are to be written anew.
func (t *Table) newListWriter(owner []int32, drafts []draft) (w listWriter) {
	if !slices.ContainsFunc(drafts, func(d draft) bool { return d.anew }) {
		return w
	}
	topics := t.Group.Topics
	for m := range drafts {
		drafts[m].topic = NoOwner
	}
	for topic := range topics {
		countEntries(drafts, int32(topic), owner[t.base[topic]:t.base[topic+1]])
	}
	entries, numbers := int32(0), int32(0)
	for m := range drafts {
		d := &drafts[m]
		if d.topic = NoOwner; d.anew {
			d.entry, entries = entries, entries+d.entry
			d.number, numbers = numbers, numbers+d.number
		}
	}
	w.entries, w.numbers = make([]TopicPartitions, entries), make([]int32, numbers)
	for topic := range topics {
		w.write(drafts, int32(topic), &topics[topic].Name, owner[t.base[topic]:t.base[topic+1]])
	}
	return w
}

// countEntries counts what the owners of one topic's partitions need.
func countEntries(drafts []draft, topic int32, owner []int32) {
	for _, o := range owner {
		if o < 0 {
			continue
		}
		d := &drafts[o]
		d.number++
		if d.topic != topic {
			d.topic = topic
			d.entry++
		}
	}
}

// write enters one topic's partitions.
func (w *listWriter) write(drafts []draft, topic int32, name *string, owner []int32) {
	for p := w.more(drafts, topic, owner, 0); p < len(owner); p = w.more(drafts, topic, owner, p+1) {
		d := &drafts[owner[p]]
		w.finish(d)
		w.entries[d.entry].Topic, w.numbers[d.number] = *name, int32(p)
		d.topic, d.from = topic, d.number
		d.entry++
		d.number++
	}
}

// more enters partitions from p on, until one needs a new entry, and returns that one.
func (w *listWriter) more(drafts []draft, topic int32, owner []int32, p int) int {
	for numbers := w.numbers; p < len(owner); p++ {
		if owner[p] < 0 {
			continue
		}
		if d := &drafts[owner[p]]; d.topic == topic {
			numbers[d.number] = int32(p)
			d.number++
		} else if d.anew {
			break
		}
	}
	return p
}

// finish sets the partitions of a member's last entry, without room behind them, so that who appends to them does not write into the next.
func (w *listWriter) finish(d *draft) {
	if d.topic >= 0 {
		w.entries[d.entry-1].Partitions = w.numbers[d.from:d.number:d.number]
	}
}

// next returns the list of the next member that has one here.
func (w *listWriter) next(d *draft) []TopicPartitions {
	w.finish(d)
	list := w.entries[w.taken:d.entry:d.entry]
	w.taken = d.entry
	return list
}
