package strategy

import "slices"

// A listWriter builds members' partition lists from scratch. All lists share
// two arrays, in which they are laid out in member order.
type listWriter struct {
	entries []TopicPartitions
	numbers []int32 // backing array of the entries' Partitions
	taken   int32   // number of entries already returned
}

// newListWriter builds the partition lists that must be rebuilt from scratch;
// see [draft].
func (t *Table) newListWriter(owner []int32, drafts []draft) (w listWriter) {
	if !slices.ContainsFunc(drafts, func(d draft) bool { return d.rebuild }) {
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
		d.topic = NoOwner
		if d.rebuild {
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

// countEntries counts the list entries and partitions that each member needs
// for one topic, and adds them to the member's draft.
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

// write adds one topic's partitions to their owners' lists.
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

// more appends a topic's partitions to their owners' existing list entries,
// starting at partition p. It returns the first partition that needs a new
// entry, or len(owner).
func (w *listWriter) more(drafts []draft, topic int32, owner []int32, p int) int {
	for numbers := w.numbers; p < len(owner); p++ {
		if owner[p] < 0 {
			continue
		}
		if d := &drafts[owner[p]]; d.topic == topic {
			numbers[d.number] = int32(p)
			d.number++
		} else if d.rebuild {
			break
		}
	}
	return p
}

// finish sets the partitions of a member's last entry. It caps the slice, so
// that a caller's append cannot overwrite the next entry.
func (w *listWriter) finish(d *draft) {
	if d.topic >= 0 {
		w.entries[d.entry-1].Partitions = w.numbers[d.from:d.number:d.number]
	}
}

// next returns the next member's finished list. Call it in member order, once
// for each member whose list is rebuilt.
func (w *listWriter) next(d *draft) []TopicPartitions {
	w.finish(d)
	list := w.entries[w.taken:d.entry:d.entry]
	w.taken = d.entry
	return list
}
