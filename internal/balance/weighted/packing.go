package weighted

import (
	"cmp"
	"math/bits"
	"slices"
)

// A packing is one depth-first search for an arrangement within the limits. It
// gives the largest pending item to a member. If that member is then above its
// limit, it evicts other items, which become pending. No item is decided twice,
// so the search ends, and it misses no arrangement unless it runs out of steps.
//
// An arrangement costs 1 for each partition that is evicted from its origin,
// plus the [repacker.drainCost] of each placement.
type packing struct {
	*repacker
	held  [][]int32 // per member, its items when the search began
	room  []int32   // per member, its limit minus its partitions
	open  []int32   // per member, its limit minus the partitions that must stay
	bound int64     // the highest cost that is still of interest
	first bool      // stop at the first arrangement, instead of the cheapest
	steps int64     // remaining steps

	pending []eviction // by ascending size
	hops    []hop      // the placements so far
	best    []hop
	found   bool
}

// An eviction is an item that needs a member, and the member that it has left.
type eviction struct{ item, from int32 }

func (r *repacker) newPacking(held [][]int32, count []int32, bound int64) *packing {
	k := &packing{repacker: r, held: held, room: slices.Clone(r.s.limit), open: slices.Clone(r.s.limit), bound: bound}
	for m, n := range count {
		k.room[m] -= n
	}
	return k
}

// done reports whether the search must end.
func (k *packing) done() bool { return k.steps < 0 || k.first && k.found }

// placeNext tries every member for the largest pending item.
func (k *packing) placeNext(cost int64) {
	if len(k.pending) == 0 {
		k.best = slices.Clone(k.hops)
		k.found = true
		k.bound = cost - 1
		return
	}
	last := len(k.pending) - 1
	next := k.pending[last]
	k.pending = k.pending[:last]
	size := k.s.item[next.item].size
	for _, m := range k.candidates(next) {
		if k.done() {
			break
		}
		k.hops = append(k.hops, hop{next.item, m})
		k.room[m] -= size
		k.open[m] -= size
		k.evict(next.item, m, k.held[m], cost+k.drainCost(next.item, m))
		k.open[m] += size
		k.room[m] += size
		k.hops = k.hops[:len(k.hops)-1]
	}
	k.pending = append(k.pending, next)
}

// candidates lists the members that could take an item, the most promising
// first.
func (k *packing) candidates(e eviction) []int32 {
	s := k.s
	x := &s.item[e.item]
	var fitting, full []int32
	for m := range int32(len(k.room)) {
		switch {
		case k.open[m] < x.size || !s.classes.allows(x.class, m):
		case k.room[m] >= x.size:
			fitting = append(fitting, m)
		case m != e.from:
			full = append(full, m)
		}
	}
	order := func(a, b int32) int {
		return cmp.Or(cmp.Compare(k.drainCost(e.item, a), k.drainCost(e.item, b)), cmp.Compare(k.room[b], k.room[a]))
	}
	slices.SortStableFunc(fitting, order)
	slices.SortStableFunc(full, order)
	// The current owner saves a move, or was chosen for its load or preference.
	owner := slices.Index(fitting, x.owner)
	if owner > 0 {
		copy(fitting[1:], fitting[:owner])
		fitting[0] = x.owner
	}
	n := len(fitting) + len(full)
	k.steps -= int64(len(k.room) + n*bits.Len(uint(n)))
	return append(fitting, full...)
}

// evict tries every way to bring m, which has just got item i, within its limit
// by evicting some of the listed items.
func (k *packing) evict(i, m int32, items []int32, cost int64) {
	k.steps -= int64(1 + len(items))
	if cost > k.bound {
		return
	}
	if k.room[m] >= 0 {
		k.placeNext(cost)
		return
	}
	mark := len(k.staying)
	previous := int32(None)
	for at, j := range items {
		if k.done() || k.open[m] < 0 {
			break
		}
		if k.decided[j] {
			continue
		}
		size := k.s.item[j].size
		k.decided[j] = true
		repeats := previous != None && k.twins(j, previous) && k.moveCost(j, m) == k.moveCost(previous, m)
		if !repeats && !k.twins(i, j) {
			slot := k.push(eviction{j, m})
			k.room[m] += size
			k.evict(i, m, items[at+1:], cost+k.moveCost(j, m))
			k.room[m] -= size
			k.pending = slices.Delete(k.pending, slot, slot+1)
		}
		// Every arrangement in which j leaves has been tried.
		k.staying = append(k.staying, j)
		k.open[m] -= size
		previous = j
	}
	for _, j := range k.staying[mark:] {
		k.decided[j] = false
		k.open[m] += k.s.item[j].size
	}
	k.staying = k.staying[:mark]
}

// push adds a pending item, and returns its position.
func (k *packing) push(e eviction) int {
	bySize := func(p eviction, size int32) int { return cmp.Compare(k.s.item[p.item].size, size) }
	slot, _ := slices.BinarySearchFunc(k.pending, k.s.item[e.item].size+1, bySize)
	k.pending = slices.Insert(k.pending, slot, e)
	return slot
}

// twins reports whether two items are the same to the limits, so that
// exchanging them makes no room.
func (k *packing) twins(i, j int32) bool {
	x, y := &k.s.item[i], &k.s.item[j]
	return x.size == y.size && x.class == y.class
}

// moveCost returns the cost of evicting item i from member m.
func (r *repacker) moveCost(i, m int32) int64 {
	if r.origin[i] != m {
		return 0
	}
	return int64(r.s.item[i].own)
}

// drainCost returns the cost of giving item i to member m. An item on a
// draining member costs more than all moves together, and one on a leaving
// member twice as much. Taking an item from a draining owner is a move.
func (r *repacker) drainCost(i, m int32) (cost int64) {
	s := r.s
	x := &s.item[i]
	if s.ownerDrains(i) && r.origin[i] == None && m != s.p.owner(s.parts[x.first]) {
		cost = int64(x.size)
	}
	allMoves := int64(len(s.parts))
	switch {
	case s.classes.has(x.class, m):
		return cost
	case s.p.isLeaving(m):
		return cost + 2*(allMoves+1)
	}
	return cost + allMoves + 1
}
