package weighted

import (
	"math"
	"slices"
)

const (
	fillRounds  = 24   // maximum rounds of looking for oversized items; see setTargets
	fillSweeps  = 8    // maximum passes over all classes in one round
	innerSweeps = 30   // maximum passes over the changed classes after each full pass
	fillCoarse  = 0.05 // precision while oversized items are still being found
	fillPrecise = 1e-3 // final precision
)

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
	giant   []bool
	order   []int32 // classes, heaviest first, so that light classes even out the loads last
	active  []int32 // classes whose shares changed
	clock   int32   // number of updates so far; the next two fields use it as a logical time
	filled  []int32 // per class, the logical time at which its weight was last distributed
	moved   []int32 // when each member's load last changed significantly
	precise float64 // threshold below which a relative change of a share is ignored
}

// setTargets computes each member's ideal load. A giant is an item heavier than
// the ideal load of every eligible member. Treating it as divisible would
// inflate the other targets. Each giant is therefore pinned to one member, and
// the remaining weight is spread again.
func (s *solver) setTargets() {
	k, n := s.classes.len(), s.p.Members
	f := &filling{
		s: s, weight: make([]float64, k), level: make([]float64, k), widest: make([]float64, k),
		share: make([]float64, len(s.classes.members)), base: make([]float64, n), load: make([]float64, n),
		giant: make([]bool, len(s.item)), filled: make([]int32, k), moved: make([]int32, n),
	}
	for i := range s.item {
		if x := &s.item[i]; len(s.classes.list(x.class)) > 0 {
			f.weight[x.class] += float64(x.weight)
		}
	}
	for c, w := range f.weight {
		if w > 0 {
			f.order = append(f.order, int32(c))
		}
	}
	f.precise = fillCoarse
	for range fillRounds {
		f.converge()
		if s.mustStop("targets") {
			break
		}
		if f.giants() {
			continue
		}
		if f.precise == fillPrecise {
			break
		}
		f.precise = fillPrecise
		clear(f.filled) // mark all classes stale
	}
	f.finish()
}

// converge redistributes each class's weight until the members' shares are
// stable. Between full passes, it revisits only the classes that just changed.
func (f *filling) converge() {
	for range fillSweeps {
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
	list := f.active[:0] // may share memory with classes, but each element is read before it is overwritten
	for _, k := range classes {
		if f.weight[k] <= 0 || !f.stale(k) {
			continue
		}
		if f.s.checkCancelled() {
			break
		}
		if c := f.fill(k); c > f.precise {
			list = append(list, k)
			worst = max(worst, c)
		}
	}
	f.active = list
	return list, worst
}

// stale reports whether class k's weight must be distributed again, because
// that weight or the load of one of its members has changed.
func (f *filling) stale(k int32) bool {
	at := f.filled[k]
	if at == 0 {
		return true
	}
	for _, m := range f.s.classes.list(k) {
		if f.moved[m] > at {
			return true
		}
	}
	return false
}

// fill redistributes the weight of class k over its members. It returns the
// largest change in a member's share, relative to f.level[k].
func (f *filling) fill(k int32) (change float64) {
	s := f.s
	from, to := s.classes.start[k], s.classes.start[k+1]
	members, shares := s.classes.members[from:to], f.share[from:to]
	s.spend(4 * len(members))
	for at, m := range members {
		f.load[m] -= shares[at]
	}
	level := f.waterLevel(members, f.weight[k], f.level[k])
	f.level[k] = level
	f.clock++
	f.filled[k] = f.clock
	for at, m := range members {
		full := float64(level * s.capacity[m])
		share := max(0, full-f.load[m])
		c := math.Abs(share-shares[at]) / full
		if c > f.precise {
			f.moved[m] = f.clock
		}
		change = max(change, c)
		shares[at] = share
		f.load[m] += share
	}
	return change
}

// waterLevel returns the load/capacity that the least loaded members reach when
// the weight is spread over them. It uses Newton's method, starting at the
// given level. The weight needed is a convex function of the level, so the
// method overshoots at most once.
func (f *filling) waterLevel(members []int32, weight, level float64) float64 {
	c := f.s.capacity
	for round := range 60 {
		var load, capacity float64
		for _, m := range members {
			if float64(level*c[m]) > f.load[m] {
				load += f.load[m]
				capacity += c[m]
			}
		}
		if capacity == 0 { // level is below every member's ratio
			level = math.Inf(1)
			for _, m := range members {
				level = min(level, (f.load[m]+weight)/c[m])
			}
			continue
		}
		next := (weight + load) / capacity
		if round > 0 && next >= float64(level*(1-1e-12)) && next <= float64(level*(1+1e-12)) {
			return next
		}
		level = next
	}
	return level
}

// giants finds items that are heavier than any eligible member's ideal load,
// and pins each to one member. It reports whether it found any.
func (f *filling) giants() (found bool) {
	s := f.s
	least := math.Inf(1)
	for k, w := range f.weight {
		if w <= 0 {
			continue
		}
		f.widest[k] = 0
		for _, m := range s.classes.list(int32(k)) {
			f.widest[k] = max(f.widest[k], f.load[m]-f.base[m])
		}
		least = min(least, f.widest[k])
	}
	for i := len(s.item) - 1; i >= 0; i-- {
		x := &s.item[i]
		w := float64(x.weight)
		if w <= least {
			break
		}
		members := s.classes.list(x.class)
		if f.giant[i] || len(members) == 0 || w <= float64(f.widest[x.class]*(1+1e-9)) {
			continue
		}
		best, lowest := members[0], math.Inf(1)
		for _, m := range members {
			if r := (f.base[m] + w) / s.capacity[m]; r < lowest || r == lowest && m == x.home {
				best, lowest = m, r
			}
		}
		f.base[best] += w
		f.load[best] += w
		f.clock++
		f.moved[best] = f.clock
		f.filled[x.class] = 0
		f.weight[x.class] -= w
		f.giant[i], found = true, true
		if f.weight[x.class] <= 0 {
			f.drop(x.class)
		}
		s.spend(len(members))
	}
	return found
}

// drop removes class k's weight from its members, after all of its items have
// proved oversized.
func (f *filling) drop(k int32) {
	from, to := f.s.classes.start[k], f.s.classes.start[k+1]
	for at, m := range f.s.classes.members[from:to] {
		f.load[m] -= f.share[int(from)+at]
		f.share[int(from)+at] = 0
		f.moved[m] = f.clock
	}
}

// finish sets the target loads. A member may be fully loaded by oversized items
// alone. Its target then comes from the highest load/capacity (f.level) among
// its classes, which makes the member give up its other items.
func (f *filling) finish() {
	s := f.s
	for m := range s.target {
		s.target[m] = max(0, f.load[m])
	}
	if !slices.ContainsFunc(f.base, func(b float64) bool { return b > 0 }) {
		return
	}
	other := make([]float64, len(f.base))
	for k, w := range f.weight {
		if w <= 0 {
			continue
		}
		for _, m := range s.classes.list(int32(k)) {
			other[m] = max(other[m], f.level[k])
		}
	}
	for m, b := range f.base {
		if b > 0 && f.load[m] <= float64(b*(1+1e-9)) {
			s.target[m] = min(s.target[m], float64(other[m]*s.capacity[m]))
		}
	}
}
