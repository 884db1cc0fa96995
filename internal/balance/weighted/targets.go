package weighted

import (
	"math"
	"slices"
)

const (
	fillRounds  = 24   // most rounds of looking for giants (oversized items; see setTargets)
	fillSweeps  = 8    // most sweeps over all classes per round
	innerSweeps = 30   // most sweeps over the changed classes after each full sweep
	fillCoarse  = 0.05 // precision while giants are still being found
	fillPrecise = 1e-3 // final precision
)

// A filling computes targets by water-filling. It spreads each class's weight
// over its members as if partitions were divisible, minimizing the sum of
// load²/capacity. At the optimum, all members with a share of a class have the
// same ratio, and its other members have no lower one.
type filling struct {
	s       *solver
	weight  []float64 // total weight of each class, without giants
	level   []float64 // ratio of the members that a class fills
	widest  []float64 // per class, the largest member load, not counting giants
	share   []float64 // weight that a class puts on a member; indexed like classes.members
	base    []float64 // per member, the weight of its giants
	load    []float64 // per member, base plus shares
	giant   []bool
	order   []int32 // classes, heaviest first, so that light ones fill the gaps
	active  []int32 // classes whose shares changed
	clock   int32   // number of updates so far; the time base of filled and moved
	filled  []int32 // when each class was filled
	moved   []int32 // when the load of each member last changed by more than precise
	precise float64 // smaller changes of a share, relative to the level, are ignored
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

// converge refills the classes until their shares are stable. Between full
// sweeps it revisits only the classes that just changed.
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

// sweep refills the stale classes. It returns those whose shares changed, and
// the largest change.
func (f *filling) sweep(classes []int32) (changed []int32, worst float64) {
	list := f.active[:0] // may alias classes; writes never overtake reads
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

// stale reports whether class k's weight, or the load of one of its members,
// has changed since k was filled.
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

// fill spreads a class over its members again and returns the largest change of
// a share, relative to the level.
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

// waterLevel returns the ratio up to which weight fills the members, on top of
// their loads. It uses Newton's method, starting at level. The function is
// convex, so it overshoots at most once.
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

// giants pins newly found giants to members, and reports whether it found any.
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

// drop removes the shares of a class that consists only of giants.
func (f *filling) drop(k int32) {
	from, to := f.s.classes.start[k], f.s.classes.start[k+1]
	for at, m := range f.s.classes.members[from:to] {
		f.load[m] -= f.share[int(from)+at]
		f.share[int(from)+at] = 0
		f.moved[m] = f.clock
	}
}

// finish sets the targets. A member filled by giants alone gets the highest
// level of its classes as its target, so that it sheds its other items.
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
