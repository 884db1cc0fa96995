package wire

import (
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

// owners encodes the current owners as an array with one entry per partition.
// Each entry is the owner's member index plus 1. Only partitions without
// conflicting claims are encoded, and the result is nil if there are none. The
// array is half the size of per-member lists, and avoids their lookups and
// allocations.
func owners(t *strategy.Table) []int32 {
	var column []int32
	for i, m := range t.Keepers() {
		if m >= 0 && t.Tidy(int(m)) {
			column = set(column, t.Len(), i, m+1)
		}
	}
	return column
}

// own decodes the array that [owners] encodes, and prepends the partitions to
// each member's Owned list.
func own(g *strategy.Group, column []int32) error {
	if len(column) == 0 {
		return nil
	}
	base, err := bases(g)
	if err != nil {
		return err
	}
	if total := int(base[len(g.Topics)]); len(column) != total {
		return fmt.Errorf("the owner list has %d partitions, but the group has %d", len(column), total)
	}
	writers, numbers, err := newWriters(g, base, column)
	if err != nil {
		return err
	}
	for t := range g.Topics {
		for p, o := range column[base[t]:base[t+1]] {
			if o == 0 {
				continue
			}
			w := &writers[o-1]
			if w.topic != int32(t)+1 {
				w.finish(numbers)
				w.topic = int32(t) + 1
				w.list = append(w.list, strategy.TopicPartitions{Topic: g.Topics[t].Name})
			}
			numbers[w.end] = int32(p)
			w.end++
		}
	}
	for m := range writers {
		w := &writers[m]
		w.finish(numbers)
		if len(w.list) > 0 {
			g.Members[m].Owned = append(w.list, g.Members[m].Owned...)
		}
	}
	return nil
}

// A writer builds one member's list of owned partitions.
type writer struct {
	topic         int32 // index of the current topic plus 1, or 0 before the first topic
	lists, counts int32 // how many topics and partitions the member's list has
	list          []strategy.TopicPartitions
	begin, end    int32 // the last topic's range in the shared partition array
}

// newWriters allocates every member's list of owned partitions. All the lists
// share two backing arrays.
func newWriters(g *strategy.Group, base, column []int32) (writers []writer, numbers []int32, err error) {
	writers = make([]writer, len(g.Members))
	total := 0
	for t := range g.Topics {
		for p, o := range column[base[t]:base[t+1]] {
			if o == 0 {
				continue
			}
			if o < 0 || int(o) > len(writers) {
				return nil, nil, fmt.Errorf("partition %d of topic %q is owned by invalid member index %d (count %d)",
					p, g.Topics[t].Name, int64(o)-1, len(writers))
			}
			w := &writers[o-1]
			w.counts++
			if w.topic != int32(t)+1 {
				w.topic = int32(t) + 1
				w.lists++
				total++
			}
		}
	}
	entries, used := make([]strategy.TopicPartitions, total), int32(0)
	for m := range writers {
		w := &writers[m]
		w.topic = 0
		w.list, entries = entries[:0:w.lists], entries[w.lists:]
		w.begin, w.end = used, used
		used += w.counts
	}
	return writers, make([]int32, used), nil
}

// finish stores the last topic's partitions. It caps the slice, so that an
// append cannot overwrite the next topic.
func (w *writer) finish(numbers []int32) {
	if n := len(w.list); n > 0 {
		w.list[n-1].Partitions = numbers[w.begin:w.end:w.end]
		w.begin = w.end
	}
}
