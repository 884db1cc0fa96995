package strategy

// A patcher changes the claims of members that gain or lose a little into what they are to have: topics that nothing happens to are taken
// over. It is what makes an answer to a rebalance that moves little cheap.
type patcher struct {
	topics  []Topic
	changes []change          // of one member after the other, each in the order of topics and partitions
	entries []TopicPartitions // room for the lists that are still to come
	lists   numberLists
}

// A change is a partition that a member loses if it claims it, and gains if not.
type change struct{ topic, partition int32 }

// newPatcher sorts the changed partitions by the members that are patched; those that change hands between two stand with both.
func (t *Table) newPatcher(owner []int32, drafts []draft, changed []int32) patcher {
	w := patcher{topics: t.Group.Topics}
	changes, entries := int32(0), 0
	for m := range drafts {
		if d := &drafts[m]; !d.anew && d.gains+d.losses > 0 {
			d.change, changes = changes, changes+d.gains+d.losses
			entries += min(len(t.Group.Members[m].Owned)+int(d.gains), len(w.topics))
		}
	}
	w.changes, w.entries = make([]change, changes), make([]TopicPartitions, entries)
	topic := int32(0)
	for _, i := range changed {
		for i >= t.base[topic+1] {
			topic++
		}
		for _, m := range [2]int32{t.owner[i], owner[i]} {
			if m >= 0 && !drafts[m].anew {
				w.changes[drafts[m].change] = change{topic, i - t.base[topic]}
				drafts[m].change++
			}
		}
	}
	return w
}

// next merges a member's claims with its changes.
func (w *patcher) next(d *draft, owned []TopicPartitions) []TopicPartitions {
	changes, out, n := w.changes[d.change-d.gains-d.losses:d.change], w.entries, 0
	for len(changes) > 0 {
		same := 1
		for same < len(changes) && changes[same].topic == changes[0].topic {
			same++
		}
		name := w.topics[changes[0].topic].Name
		k, found := searchTopic(owned, name)
		if k > 0 {
			n += copy(out[n:], owned[:k])
		}
		var had []int32
		if owned = owned[k:]; found {
			had, owned = owned[0].Partitions, owned[1:]
		}
		if list := merge(w.lists.empty(len(had)+same), had, changes[:same]); len(list) > 0 {
			out[n].Topic, out[n].Partitions = name, list
			n++
		}
		changes = changes[same:]
	}
	n += copy(out[n:], owned)
	w.entries = out[n:]
	return out[:n:n]
}

// merge writes the partitions that a member had of one topic, with its changes in that topic, where there is room for both.
func merge(room, had []int32, changes []change) []int32 {
	list, n, k := room[:cap(room)], 0, 0
	for _, c := range changes {
		for ; k < len(had) && had[k] < c.partition; k, n = k+1, n+1 {
			list[n] = had[k]
		}
		if k < len(had) && had[k] == c.partition {
			k++
		} else {
			list[n] = c.partition
			n++
		}
	}
	if k < len(had) {
		n += copy(list[n:], had[k:])
	}
	return list[:n:n]
}

// searchTopic finds a topic in a sorted list, or where it would stand. It mostly is near the beginning.
func searchTopic(list []TopicPartitions, name string) (at int, found bool) {
	if len(list) > 0 && list[0].Topic == name {
		return 0, true
	}
	from, to := 0, 1
	for to <= len(list) && list[to-1].Topic < name {
		from, to = to, 2*to
	}
	to = min(to, len(list))
	for from < to {
		if h := (from + to) / 2; list[h].Topic < name {
			from = h + 1
		} else {
			to = h
		}
	}
	return from, from < len(list) && list[from].Topic == name
}

// numberLists makes lists of numbers, several in one piece of memory where they are short: there are many.
type numberLists struct{ free []int32 }

// empty returns an empty list that has room for n numbers.
func (l *numberLists) empty(n int) []int32 {
	const piece = 512
	if len(l.free) < n {
		l.free = make([]int32, max(n, piece))
	}
	list := l.free[:0:n]
	l.free = l.free[n:]
	return list
}
