package balance

import "sync"

// A memory is what a call of Solve works in, and the next one works in again. Nothing of a result is in it. A nil one takes from the heap.
type memory struct {
	ints        arena[int32]
	longs       arena[int64]
	masks       arena[uint64]
	bools       arena[bool]
	words       arena[rowWord]
	classWords  arena[classWord]
	memberWords arena[memberWord]
	lists       arena[[]int32]
	lots        arena[lot]
	lanes       arena[lane]
	arcs        arena[arc]
	links       arena[link]
	items       arena[item]
}

var memories = sync.Pool{New: func() any { return new(memory) }}

// borrow returns a copy of the problem that has a memory, and what gives that back.
func (p *Problem) borrow() (own *Problem, giveBack func()) {
	m := memories.Get().(*memory)
	c := *p
	c.memory = m
	return &c, func() {
		m.ints.free()
		m.longs.free()
		m.masks.free()
		m.bools.free()
		m.words.free()
		m.classWords.free()
		m.memberWords.free()
		m.lists.free()
		m.lots.free()
		m.lanes.free()
		m.arcs.free()
		m.links.free()
		m.items.free()
		memories.Put(m)
	}
}

// An arena gives out parts of a block, one after the other. The first call takes what it needs from the heap, as if there were none; the next one
// begins with a block that is as large as all of that.
type arena[T any] struct {
	block []T
	used  int
	asked int // in all, since it was free
	last  int // what that was before
}

// mostKept is how many of a kind are kept for the next call.
const mostKept = 1 << 20

// take returns a list of n zeros that does not grow into what is given out later.
func (a *arena[T]) take(n int) []T {
	const small, several = 64, 512
	if a.asked == 0 && len(a.block) < a.last {
		a.block = make([]T, a.last)
	}
	a.asked += n
	if n > len(a.block)-a.used {
		if n > small {
			return make([]T, n)
		}
		a.block, a.used = make([]T, several), 0
	}
	list := a.block[a.used : a.used+n : a.used+n]
	a.used += n
	clear(list)
	return list
}

// free makes all of it free.
func (a *arena[T]) free() {
	a.last = a.asked
	if a.last > mostKept {
		a.last, a.block = 0, nil
	}
	a.used, a.asked = 0, 0
}

func (m *memory) int32s(n int) []int32 {
	if m == nil {
		return make([]int32, n)
	}
	return m.ints.take(n)
}

func (m *memory) int64s(n int) []int64 {
	if m == nil {
		return make([]int64, n)
	}
	return m.longs.take(n)
}

func (m *memory) uint64s(n int) []uint64 {
	if m == nil {
		return make([]uint64, n)
	}
	return m.masks.take(n)
}

func (m *memory) rowWords(n int) []rowWord {
	if m == nil {
		return make([]rowWord, n)
	}
	return m.words.take(n)
}

func (m *memory) classRow(n int) []classWord {
	if m == nil {
		return make([]classWord, n)
	}
	return m.classWords.take(n)
}

func (m *memory) memberRow(n int) []memberWord {
	if m == nil {
		return make([]memberWord, n)
	}
	return m.memberWords.take(n)
}
