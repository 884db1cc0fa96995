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

// newPacking prepares a search that starts with the given items and partition
// count on each member.
func (r *repacker) newPacking(held [][]int32, count []int32, bound int64) *packing {
	k := &packing{repacker: r, held: held, room: slices.Clone(r.s.limit), open: slices.Clone(r.s.limit), bound: bound}
	for m, n := range count {
		k.room[m] -= n
	}
	return k
}

// done reports whether the search must end.
func (k *packing) done() bool { return k.steps < 0 || k.first && k.found }

// placeNext tries every member for the largest pending item. The cost is that
// of the decisions so far. It takes back its own decisions before it returns.
func (k *packing) placeNext(cost int64) {
	// With nothing pending, the arrangement is complete. From then on, only a
	// cheaper one counts.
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
	for _, member := range k.candidates(next) {
		if k.done() {
			break
		}

		k.hops = append(k.hops, hop{next.item, member})
		k.room[member] -= size
		k.open[member] -= size
		k.evict(next.item, member, k.held[member], cost+k.drainCost(next.item, member))
		k.open[member] += size
		k.room[member] += size
		k.hops = k.hops[:len(k.hops)-1]
	}

	k.pending = append(k.pending, next)
}

// candidates lists the members that could take an item, the most promising
// first.
func (k *packing) candidates(evicted eviction) []int32 {
	s := k.s
	item := &s.item[evicted.item]

	// A full member has to evict others. That is pointless for the member that
	// has just evicted this item, since evict also tries letting the item stay.
	var fitting, full []int32
	for member := range int32(len(k.room)) {
		switch {
		case k.open[member] < item.size || !s.classes.allows(item.class, member):
		case k.room[member] >= item.size:
			fitting = append(fitting, member)
		case member != evicted.from:
			full = append(full, member)
		}
	}

	order := func(a, b int32) int {
		byCost := cmp.Compare(k.drainCost(evicted.item, a), k.drainCost(evicted.item, b))
		return cmp.Or(byCost, cmp.Compare(k.room[b], k.room[a]))
	}
	slices.SortStableFunc(fitting, order)
	slices.SortStableFunc(full, order)

	// The current owner saves a move, or was chosen for its load or preference.
	owner := slices.Index(fitting, item.owner)
	if owner > 0 {
		fitting = slices.Delete(fitting, owner, owner+1)
		fitting = slices.Insert(fitting, 0, item.owner)
	}
	members := fitting
	members = append(members, full...)

	// Charge for the scan, and n·log n for the sorting.
	k.steps -= int64(len(k.room) + len(members)*bits.Len(uint(len(members))))
	return members
}

// evict tries every way to bring a member that has just got the incoming item
// within its limit, by evicting some of the listed items.
func (k *packing) evict(incoming, member int32, items []int32, cost int64) {
	k.steps -= int64(1 + len(items))
	if cost > k.bound {
		return
	}
	if k.room[member] >= 0 {
		k.placeNext(cost)
		return
	}

	// Branch on each item in turn: first it leaves, then it stays.
	mark := len(k.staying)
	previous := int32(None)
	for position, candidate := range items {
		if k.done() || k.open[member] < 0 {
			break
		}
		if k.decided[candidate] {
			continue
		}
		size := k.s.item[candidate].size
		k.decided[candidate] = true

		// Evicting a twin of the previous item would repeat that branch, and
		// evicting a twin of the incoming item would leave the same problem.
		repeats := previous != None && k.twins(candidate, previous) &&
			k.moveCost(candidate, member) == k.moveCost(previous, member)
		if !repeats && !k.twins(incoming, candidate) {
			slot := k.push(eviction{candidate, member})
			k.room[member] += size
			k.evict(incoming, member, items[position+1:], cost+k.moveCost(candidate, member))
			k.room[member] -= size
			k.pending = slices.Delete(k.pending, slot, slot+1)
		}

		// Every arrangement in which the candidate leaves has been tried.
		k.staying = append(k.staying, candidate)
		k.open[member] -= size
		previous = candidate
	}

	// The caller's next branch may decide these items differently.
	for _, j := range k.staying[mark:] {
		k.decided[j] = false
		k.open[member] += k.s.item[j].size
	}
	k.staying = k.staying[:mark]
}

// push adds a pending item after all that are no larger, and returns its
// position.
func (k *packing) push(e eviction) int {
	bySize := func(p eviction, size int32) int { return cmp.Compare(k.s.item[p.item].size, size) }
	slot, _ := slices.BinarySearchFunc(k.pending, k.s.item[e.item].size+1, bySize)
	k.pending = slices.Insert(k.pending, slot, e)
	return slot
}

// twins reports whether two items have the same size and class, so that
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

// drainCost returns the cost of giving item i to a member. An item on a
// draining member costs more than all moves together, and one on a leaving
// member twice as much. Taking an item from a draining owner is a move.
func (r *repacker) drainCost(i, member int32) (cost int64) {
	s := r.s
	item := &s.item[i]

	// An item without an origin has no moveCost, so its move is counted here.
	if s.ownerDrains(i) && r.origin[i] == None && member != s.p.OwnerOf(s.parts[item.first]) {
		cost = int64(item.size)
	}

	allMoves := int64(len(s.parts))
	switch {
	case s.classes.has(item.class, member):
		return cost
	case s.p.isLeaving(member):
		return cost + 2*(allMoves+1)
	}
	return cost + allMoves + 1
}
