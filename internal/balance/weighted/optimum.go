package weighted

import (
	"cmp"
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
)

// Optimal describes the best balance within a problem's constraints.
type Optimal struct {
	// Excess is the fraction by which an assignment's Σ load²/capacity exceeds
	// the optimum. It is valid if Known is true.
	Excess float64
	Known  bool
	// OfHosts is true if the members are even and their hosts are not. Excess
	// then refers to the sum of the hosts' squared loads.
	OfHosts bool
	// Moves is the fewest partitions that must leave their owners to reach the
	// optimum. It is only a lower bound unless MovesKnown is true.
	Moves      int
	MovesKnown bool
}

// Optimum compares an assignment that keeps the problem's constraints with the
// best one. That takes polynomial time only if all units that have a weight are
// alike, so the optimum of other problems is not known. If the problem has
// hosts, they must be a result of [balance.NumberHosts].
func Optimum(problem *Problem, owner []int32) (Optimal, error) {
	all := problem.Units()
	moves, whole := problem.evictions(all)
	best := Optimal{Moves: moves}

	// Package balance can stand in only if balancing means counting units, and
	// if no unit is on a draining member as a last resort.
	units := all
	if problem.Weight != nil {
		units = slices.DeleteFunc(slices.Clone(all), func(u Unit) bool { return u.Weight == 0 })
	}
	differs := func(u Unit) bool {
		return u.Weight != units[0].Weight || len(u.Partitions) != len(units[0].Partitions)
	}
	misplaced := func(u Unit) bool { return owner[u.Partitions[0]] >= 0 && !u.Admits(owner[u.Partitions[0]]) }
	if len(units) == 0 || slices.ContainsFunc(units, differs) || slices.ContainsFunc(all, misplaced) {
		return best, nil
	}
	if problem.Limits != nil && len(units) < len(all) { // weightless units compete for the limits
		return best, nil
	}

	// Package balance knows no limits. If its optimum is of no use, the
	// assignment can still prove optimal by having no improving chain. That
	// says nothing about hosts.
	given := newComparison(problem, units, owner)
	unlimited, err := balance.Optimum(given.problem, balance.Options{})
	if err != nil {
		return best, err
	}
	if unlimited.Stopped != balance.Complete || len(given.unowned) > 0 || !given.withinLimits(unlimited.Loads) {
		best.Known = problem.Host == nil && !given.improvable()
		return best, nil
	}

	best.Known = true
	best.Excess, best.OfHosts = given.excess(unlimited.Loads)

	// The moves of a unit that had several owners are not a multiple of its
	// size, so they cannot be counted this way.
	if !whole {
		return best, nil
	}
	fewest, known, err := given.fewestMoves(unlimited)
	best.Moves += int(fewest) * int(given.size)
	best.MovesKnown = known
	return best, err
}

// excess returns the fraction by which the assignment misses the optimal loads.
// Hosts rank below members, so they count only if the members are even.
func (c *comparison) excess(optimal []int32) (excess float64, ofHosts bool) {
	excess = c.squares(c.counts)/c.squares(optimal) - 1
	if excess > roundingError {
		return excess, false
	}
	if c.problem.Host == nil {
		return 0, false
	}

	excess = balance.HostSquares(c.problem.Host, c.counts)/balance.HostSquares(c.problem.Host, optimal) - 1
	if excess > roundingError {
		return excess, true
	}
	return 0, false
}

// fewestMoves returns how many units must move to reach the optimum. If that is
// not known, it returns a lower bound: the moves that even the members alone.
func (c *comparison) fewestMoves(optimum balance.Optimal) (moves int64, known bool, err error) {
	if !optimum.Unproven {
		return optimum.Voluntary, true, nil
	}

	problem := *c.problem
	problem.Host = nil
	least, err := balance.Optimum(&problem, balance.Options{})
	if err != nil || least.Stopped != balance.Complete {
		return 0, false, err
	}
	return least.Voluntary, least.Voluntary == optimum.Voluntary, nil
}

// roundingError is the relative error that a sum of squared loads may have.
const roundingError = 1e-12

// evictions counts the owned partitions whose owner should not keep them. It
// also reports whether every unit with a home was wholly there.
func (p *Problem) evictions(units []Unit) (evicted int, whole bool) {
	// Count all owned partitions, then subtract those that may stay. A
	// partition without an eligible member is in no unit, so it remains
	// counted.
	for i := range p.Owner {
		if p.OwnerOf(int32(i)) != None {
			evicted++
		}
	}

	whole = true
	for _, unit := range units {
		for _, partition := range unit.Partitions {
			if unit.Admits(p.OwnerOf(partition)) {
				evicted--
			}
			whole = whole && (unit.Home == None || unit.Home == p.OwnerOf(partition))
		}
	}
	return evicted, whole
}

// A comparison holds an assignment of units that are all alike.
type comparison struct {
	problem *balance.Problem // with a partition for each unit
	size    int32            // partitions per unit
	limits  []int32
	units   []Unit
	owner   []int32 // per partition
	counts  []int32 // units per member
	unowned []*Unit
}

// newComparison counts units by their owner in an assignment, so that [Optimum]
// can compare it with the best one. There must be at least one unit, and all
// must have the same weight and size.
func newComparison(problem *Problem, units []Unit, owner []int32) *comparison {
	c := &comparison{
		problem: problem.unitProblem(units),
		size:    int32(len(units[0].Partitions)),
		units:   units, owner: owner, counts: make([]int32, problem.Members),
	}
	c.limits, _ = problem.limits() // math.MaxInt32 where there is none

	for k := range units {
		member := owner[units[k].Partitions[0]]
		if member < 0 {
			c.unowned = append(c.unowned, &units[k])
			continue
		}
		c.counts[member]++
	}
	return c
}

func (c *comparison) withinLimits(counts []int32) bool {
	for m, n := range counts {
		if n*c.size > c.limits[m] {
			return false
		}
	}
	return true
}

// squares returns Σ count²/capacity.
func (c *comparison) squares(counts []int32) (sum float64) {
	for m, n := range counts {
		sum += float64(n) * float64(n) / float64(c.problem.CapacityOf(m))
	}
	return sum
}

// marginal returns what member m's nth unit adds to the sum of squares: n² -
// (n-1)² = 2n-1, divided by the capacity.
func (c *comparison) marginal(m int, n int32) float64 {
	return float64(2*n-1) / float64(c.problem.CapacityOf(m))
}

// improvable reports whether a chain of moves would place an unowned unit or
// lower the sum of squares. The sum is convex, so it is minimal if none does.
func (c *comparison) improvable() bool {
	held := make([][]*Unit, len(c.counts))
	for k := range c.units {
		if member := c.owner[c.units[k].Partitions[0]]; member >= 0 {
			held[member] = append(held[member], &c.units[k])
		}
	}

	reached := make([]bool, len(c.counts))
	if c.findsRoom(c.unowned, held, reached, func(int) bool { return true }) {
		return true
	}

	// Try the givers that save most first. A member that is too costly for one
	// giver is then too costly for all later ones, so the searches can share
	// reached.
	givers := balance.UpTo[int](len(c.counts))
	saving := func(m int) float64 { return c.marginal(m, c.counts[m]) }
	slices.SortFunc(givers, func(a, b int) int { return cmp.Compare(saving(b), saving(a)) })

	for _, from := range givers {
		cheaper := func(m int) bool { return c.marginal(m, c.counts[m]+1) < saving(from) }
		if c.findsRoom(held[from], held, reached, cheaper) {
			return true
		}
	}
	return false
}

// findsRoom reports whether a chain of moves leads from one of the units to an
// accepted member below its limit. It marks the members that it reaches. held
// lists each member's units.
func (c *comparison) findsRoom(units []*Unit, held [][]*Unit, reached []bool, accepts func(m int) bool) bool {
	queue := slices.Clone(units)
	for k := 0; k < len(queue); k++ {
		for _, member := range queue[k].Members {
			if reached[member] {
				continue
			}
			reached[member] = true
			if (c.counts[member]+1)*c.size <= c.limits[member] && accepts(int(member)) {
				return true
			}
			queue = append(queue, held[member]...)
		}
	}
	return false
}
