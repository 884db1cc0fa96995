package weighted

import (
	"math"
	"slices"
)

// These are tuning choices, which trade the accuracy of the targets against the
// work. The final precision is a twentieth of the default tolerance.
const (
	fillRounds  = 24   // maximum rounds of looking for oversized items; see setTargets
	fillSweeps  = 8    // maximum passes over all classes in one round
	innerSweeps = 30   // maximum passes over the changed classes after each full pass
	fillCoarse  = 0.05 // precision while oversized items are still being found
	fillPrecise = 1e-3 // final precision
)

// oversizeMargin is the factor by which one load must exceed another before the
// tests for oversized items take the difference for more than rounding.
const oversizeMargin = 1 + 1e-9

// A filling computes target loads by water-filling. A class is a set of members
// that are eligible for the same items. The filling spreads each class's weight
// over its members as if partitions were divisible, minimizing the sum of
// load²/capacity. At the optimum, all members that get weight from a class have
// the same load/capacity. No other member of the class has a lower ratio.
type filling struct {
	s       *solver
	weight  []float64 // total weight of each class, without oversized items
	level   []float64 // per class, the load/capacity of the members that get its weight
	widest  []float64 // per class, the largest member load, not counting oversized items
	share   []float64 // weight that a class puts on a member; indexed like classes.members
	base    []float64 // per member, the weight of its oversized items
	load    []float64 // per member, the weight of its oversized items plus its shares of all classes
	pinned  []bool    // per item, whether it is oversized and counted in base
	order   []int32   // classes, heaviest first, so that light classes even out the loads last
	active  []int32   // classes whose shares changed
	clock   int32     // number of updates so far; the next two fields use it as a logical time
	filled  []int32   // per class, the logical time at which its weight was last distributed
	moved   []int32   // when each member's load last changed significantly
	precise float64   // threshold below which a relative change of a share is ignored
}

// setTargets computes each member's ideal load. An item is oversized if it is
// heavier than the ideal load of every eligible member. Treating it as
// divisible would inflate the other targets. Each such item is therefore pinned
// to one member, and the remaining weight is spread again.
func (s *solver) setTargets() {
	water := newFilling(s)

	// Pinning an item changes the levels, so precise ones are worth computing
	// only once coarse ones reveal no more oversized items.
	water.precise = fillCoarse
	for range fillRounds {
		water.converge()
		if s.mustStop("targets") {
			break
		}

		found := water.pinOversized()
		if found {
			continue
		}
		if water.precise == fillPrecise {
			break
		}
		water.precise = fillPrecise
		clear(water.filled) // mark all classes stale
	}

	water.finish()
}

// setFairShares is like setTargets, but treats oversized items as divisible too.
// Pinning favors an item's home and can give another member a target of 0, so
// an idle member would appear to have its fair share.
func (s *solver) setFairShares() {
	water := newFilling(s)
	water.precise = fillPrecise
	water.converge()
	water.finish()
}

// newFilling returns a filling in which no weight has been spread yet.
func newFilling(s *solver) *filling {
	classes := s.classes.len()
	members := s.p.Members
	water := &filling{
		s:      s,
		weight: make([]float64, classes),
		level:  make([]float64, classes),
		widest: make([]float64, classes),
		share:  make([]float64, len(s.classes.members)),
		base:   make([]float64, members),
		load:   make([]float64, members),
		pinned: make([]bool, len(s.item)),
		filled: make([]int32, classes),
		moved:  make([]int32, members),
	}

	for i := range s.item {
		if item := &s.item[i]; len(s.classes.list(item.class)) > 0 {
			water.weight[item.class] += float64(item.weight)
		}
	}

	// The classes are already numbered heaviest first.
	for class, weight := range water.weight {
		if weight > 0 {
			water.order = append(water.order, int32(class))
		}
	}
	return water
}

// converge redistributes each class's weight until the members' shares are
// stable. Between full passes, it revisits only the classes that just changed.
func (f *filling) converge() {
	for range fillSweeps {
		// A single class is exact after one pass, as no other disturbs it.
		active, worst := f.sweep(f.order)
		if len(active) == 0 || len(f.order) == 1 {
			return
		}

		for n := 0; n < innerSweeps && len(active) > 0 && worst > f.precise; n++ {
			if f.s.mustStop("targets") {
				return
			}
			active, worst = f.sweep(active)
		}
	}
}

// sweep redistributes the weight of each class that is out of date. It returns
// the classes whose distribution changed, and the largest change.
func (f *filling) sweep(classes []int32) (changed []int32, worst float64) {
	// The list may share memory with classes, but each element is read before
	// it is overwritten.
	list := f.active[:0]
	for _, class := range classes {
		if f.weight[class] <= 0 || !f.stale(class) {
			continue
		}
		if f.s.checkCancelled() {
			break
		}

		change := f.fill(class)
		if change > f.precise {
			list = append(list, class)
			worst = max(worst, change)
		}
	}
	f.active = list
	return list, worst
}

// stale reports whether a class's weight must be distributed again, because
// that weight or the load of one of its members has changed.
func (f *filling) stale(class int32) bool {
	filledAt := f.filled[class]
	if filledAt == 0 {
		return true
	}
	for _, m := range f.s.classes.list(class) {
		if f.moved[m] > filledAt {
			return true
		}
	}
	return false
}

// fill redistributes a class's weight over its members. It returns the largest
// change in a member's share, relative to that member's load at the new level.
func (f *filling) fill(class int32) (largest float64) {
	s := f.s
	from, to := s.classes.start[class], s.classes.start[class+1]
	members, shares := s.classes.members[from:to], f.share[from:to]
	s.spend(4 * len(members))

	// Take the class's weight out, and find the level that it reaches on top of
	// the members' other load.
	for k, m := range members {
		f.load[m] -= shares[k]
	}
	level := f.waterLevel(members, f.weight[class], f.level[class])
	f.level[class] = level
	f.clock++
	f.filled[class] = f.clock

	// Top up every member that is below the level.
	for k, member := range members {
		full := float64(level * s.capacity[member])
		share := max(0, full-f.load[member])
		change := math.Abs(share-shares[k]) / full
		if change > f.precise {
			f.moved[member] = f.clock
		}
		largest = max(largest, change)
		shares[k] = share
		f.load[member] += share
	}
	return largest
}

// waterLevel returns the load/capacity that the least loaded members reach when
// the weight is spread over them. It uses Newton's method, starting at the
// given level. The weight needed is a convex function of the level, so the
// method overshoots at most once.
func (f *filling) waterLevel(members []int32, weight, level float64) float64 {
	// The function is piecewise linear, so the level repeats once the set of
	// members below it is stable. maxRounds only ensures that the loop ends.
	const maxRounds = 60

	capacities := f.s.capacity
	for round := range maxRounds {
		var load, capacity float64
		for _, m := range members {
			if float64(level*capacities[m]) > f.load[m] {
				load += f.load[m]
				capacity += capacities[m]
			}
		}

		// With no member below the level, there is no slope to follow. Restart
		// at the lowest level at which one member takes all the weight.
		if capacity == 0 {
			level = math.Inf(1)
			for _, m := range members {
				level = min(level, (f.load[m]+weight)/capacities[m])
			}
			continue
		}

		// At the next level, the members below this one hold exactly the
		// weight.
		next := (weight + load) / capacity
		if round > 0 && next >= float64(level*(1-roundingError)) && next <= float64(level*(1+roundingError)) {
			return next
		}
		level = next
	}
	return level
}

// pinOversized finds items that are heavier than any eligible member's ideal
// load, and pins each to one member. It reports whether it found any.
func (f *filling) pinOversized() (found bool) {
	s := f.s
	narrowest := math.Inf(1)
	for class, weight := range f.weight {
		if weight <= 0 {
			continue
		}
		f.widest[class] = 0
		for _, m := range s.classes.list(int32(class)) {
			f.widest[class] = max(f.widest[class], f.load[m]-f.base[m])
		}
		narrowest = min(narrowest, f.widest[class])
	}

	for i := len(s.item) - 1; i >= 0; i-- {
		item := &s.item[i]
		weight := float64(item.weight)
		if weight <= narrowest {
			break // this item and all lighter ones fit in every class
		}
		members := s.classes.list(item.class)
		if f.pinned[i] || len(members) == 0 || weight <= float64(f.widest[item.class]*oversizeMargin) {
			continue
		}

		f.pin(item, members)
		f.pinned[i] = true
		found = true
		s.spend(len(members))
	}
	return found
}

// pin moves an oversized item's weight from its class to one of the members.
// That shapes the targets, but does not assign the item.
func (f *filling) pin(item *item, members []int32) {
	// Only pinned weight counts, since the rest is spread again. The home wins
	// a tie, so that the targets do not call for a needless move.
	weight := float64(item.weight)
	best, lowest := members[0], math.Inf(1)
	for _, m := range members {
		if ratio := (f.base[m] + weight) / f.s.capacity[m]; ratio < lowest || ratio == lowest && m == item.home {
			best, lowest = m, ratio
		}
	}
	f.base[best] += weight
	f.load[best] += weight
	f.weight[item.class] -= weight

	// The item's class and all others of that member are now stale.
	f.clock++
	f.moved[best] = f.clock
	f.filled[item.class] = 0

	// Sweeps skip a class without weight, which would leave its shares behind.
	if f.weight[item.class] <= 0 {
		f.drop(item.class)
	}
}

// drop removes a class's weight from its members, after all of its items have
// proved oversized.
func (f *filling) drop(class int32) {
	from, to := f.s.classes.start[class], f.s.classes.start[class+1]
	for i, m := range f.s.classes.members[from:to] {
		f.load[m] -= f.share[int(from)+i]
		f.share[int(from)+i] = 0
		f.moved[m] = f.clock
	}
}

// finish sets the target loads. A member may be fully loaded by oversized items
// alone. Its target then comes from the highest load/capacity (f.level) among
// its classes, which makes the member give up its other items.
func (f *filling) finish() {
	s := f.s
	for m := range s.target {
		s.target[m] = max(0, f.load[m]) // rounding can leave a load just below 0
	}
	if !slices.ContainsFunc(f.base, func(b float64) bool { return b > 0 }) {
		return
	}

	highestLevel := make([]float64, len(f.base))
	for class, weight := range f.weight {
		if weight <= 0 {
			continue
		}
		for _, m := range s.classes.list(int32(class)) {
			highestLevel[m] = max(highestLevel[m], f.level[class])
		}
	}

	for m, pinned := range f.base {
		if pinned > 0 && f.load[m] <= float64(pinned*oversizeMargin) {
			s.target[m] = min(s.target[m], float64(highestLevel[m]*s.capacity[m]))
		}
	}
}
