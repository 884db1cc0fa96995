package weighted

import (
	"container/heap"
	"slices"
)

// A queue is a heap of members that replaces the linear scan in
// [solver.choose]. It is valid only while the members' order does not depend on
// the item. It therefore cannot be used with partition limits or preferences.
type queue struct {
	s       *solver
	members []int32
	like    *item // if not nil, the heap is valid only for items with this item's class and weight
}

// newQueue returns a queue that is valid for all items, or nil. All items must
// have the same eligible members, and those members must have equal capacities.
func newQueue(s *solver) *queue {
	if s.classes.len() != 1 || s.limited || s.p.Prefer != nil || len(s.classes.members) == 0 {
		return nil
	}

	q := &queue{s: s, members: slices.Clone(s.classes.list(0))}
	for _, m := range q.members {
		if s.capacity[m] != s.capacity[q.members[0]] {
			return nil
		}
	}
	heap.Init(q)
	return q
}

// runQueue returns a queue for item i and the next items to be placed that have
// the same weight and class. It returns nil if there are too few such items to
// justify a heap.
func runQueue(s *solver, i int32) *queue {
	// Building a heap costs more than one scan, so it pays only over several
	// items. The exact number affects only the speed.
	const shortestRun = 8
	item := &s.item[i]
	if s.limited || s.p.Prefer != nil || i < shortestRun || len(s.classes.list(item.class)) == 0 {
		return nil
	}

	// Items are placed from the highest index down.
	for k := i - shortestRun; k < i; k++ {
		if next := &s.item[k]; next.owner != None || !alike(item, next) {
			return nil
		}
	}

	q := &queue{s: s, members: slices.Clone(s.classes.list(item.class)), like: item}
	heap.Init(q)
	return q
}

func alike(x, y *item) bool { return x.class == y.class && x.weight == y.weight }

// first returns the member that gets the next item.
func (q *queue) first() int32 { return q.members[0] }

// fixFirst restores the heap order after the first member's load grew.
func (q *queue) fixFirst() { heap.Fix(q, 0) }

func (q *queue) Len() int           { return len(q.members) }
func (q *queue) Less(i, j int) bool { return q.before(q.members[i], q.members[j]) }
func (q *queue) Swap(i, j int)      { q.members[i], q.members[j] = q.members[j], q.members[i] }
func (q *queue) Push(any)           { panic("weighted: the heap does not grow") }
func (q *queue) Pop() any           { panic("weighted: the heap does not shrink") }

// before reports whether [solver.choose] would prefer member a to member b.
func (q *queue) before(a, b int32) bool {
	s := q.s
	if q.like != nil {
		if x, y := s.ratioWith(a, q.like.weight), s.ratioWith(b, q.like.weight); x != y {
			return x < y
		}
		return s.fewer(a, b) || !s.fewer(b, a) && a < b
	}

	// The capacities are equal, so loads compare as the ratios do.
	if s.load[a] != s.load[b] {
		return s.load[a] < s.load[b]
	}
	if s.count[a] != s.count[b] {
		return s.count[a] < s.count[b]
	}
	return a < b
}
