package balance

import "sync"

// A memory is what a call of Solve works in, and the next one works in again. Nothing of a result is in it.
type memory struct {
	problem   Problem
	placement placement
	network   network

	levels      arena[[]uint64]
	blocks      arena[block]
	runs        arena[run]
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
	holdings    arena[holding]
	reached     arena[reached]
}

var memories = sync.Pool{New: func() any { return new(memory) }}

// borrow returns a copy of the problem that has a memory, which has to be given back.
func (p *Problem) borrow() *Problem {
	m := memories.Get().(*memory)
	m.problem = *p
	m.problem.memory = m
	return &m.problem
}

// giveBack frees the memory, which forgets the caller's lists.
func (m *memory) giveBack() {
	clear(m.lists.block)
	m.problem, m.placement, m.network = Problem{}, placement{}, network{}
	for _, a := range [...]interface{ free() }{
		&m.ints, &m.longs, &m.masks, &m.bools, &m.words, &m.classWords, &m.memberWords, &m.lists, &m.levels, &m.blocks, &m.lots, &m.lanes, &m.arcs,
		&m.links, &m.items, &m.runs, &m.holdings, &m.reached,
	} {
		a.free()
	}
	memories.Put(m)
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
	const small, several = 16, 64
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

func (m *memory) int32s(n int) []int32 { return m.ints.take(n) }

func (m *memory) int64s(n int) []int64 { return m.longs.take(n) }

func (m *memory) uint64s(n int) []uint64 { return m.masks.take(n) }
