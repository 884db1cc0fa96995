package weighted

import (
	"cmp"
	"math"
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
	"github.com/assignkit/assignkit/internal/balance/pertopic"
)

// StoppedUnknownClass is the Stopped of a result whose Problem.Spread has an
// unknown number for a partition that some member may own. Hosts compare the
// text with that of plugins, which may be of an older release.
const StoppedUnknownClass = "balance: a signal for spread is missing, so partitions stay with their owners"

// RanOut reports whether a result's Stopped means that the solver ran out of
// budget while it balanced.
func RanOut(stopped string) bool {
	return stopped != "" && stopped != StageRepacking && stopped != StoppedUnknownClass
}

// pools returns the sets of partitions of one topic that have the same eligible
// members and the same number in Spread. Options.PerTopic spreads each evenly.
func (p *Problem) pools() []pertopic.Pool { return pertopic.Split(p.eligiblePools(), p.Spread) }

// eligiblePools is like pools, but ignores Spread.
func (p *Problem) eligiblePools() []pertopic.Pool {
	classes, classOf := p.classify(nil, nil)

	pools := pertopic.Topics(&p.Problem)
	if p.Eligible != nil {
		pools = pertopic.Split(pools, classOf)
	}
	pools = slices.DeleteFunc(pools, func(pool pertopic.Pool) bool { return len(pool.Partitions) == 0 })
	for i := range pools {
		pools[i].Members = p.staying(classes.list(classOf[pools[i].Partitions[0]]))
	}
	return pools
}

// PoolOf returns the partitions that Options.PerTopic spreads along with
// partition i, including i.
func (p *Problem) PoolOf(i int32) []int32 {
	pools := p.pools()
	has := func(pool pertopic.Pool) bool { return slices.Contains(pool.Partitions, i) }
	return pools[slices.IndexFunc(pools, has)].Partitions
}

// spreadUnknown reports whether Spread has an unknown number for a partition
// that some member may own. The other partitions do not affect the result.
func (p *Problem) spreadUnknown() bool {
	if !slices.ContainsFunc(p.Spread, math.IsNaN) {
		return false // the usual case, which needs no lists of candidates
	}

	for i, members := range p.Candidates() {
		if len(members) > 0 && math.IsNaN(p.Spread[i]) {
			return true
		}
	}
	return false
}

// solveUnknownSpread solves a problem in which some numbers of Spread are not
// known. A move of such a partition might put all of a class on one member, so
// it stays with an owner that may keep it, except as [Problem.shareUnknown]
// allows.
func solveUnknownSpread(problem *Problem, options Options) (Result, error) {
	pools := problem.eligiblePools()
	even, err := solveAround(problem, pools, problem.partitionHomes(nil), options)

	// Sharing changes the totals, which the known classes may then even out
	// further. Each turn makes the totals more even, so the loop ends.
	for err == nil && problem.shareUnknown(pools, even.Owner) && even.Stopped == balance.Complete {
		even, err = solveAround(problem, pools, even.Owner, options)
	}
	if err != nil {
		return Result{}, err
	}
	result := problem.evenResult(even, nil)
	result.Stopped = StoppedUnknownClass
	return result, nil
}

// solveAround leaves each partition of unknown class at its home, if any.
//
// The partitions that need a new owner are solved together with the known
// classes. If they were placed first, a cooperative group's second round could
// place them differently, and then move others to even out the totals again.
func solveAround(problem *Problem, eligible []pertopic.Pool, homes []int32, options Options) (balance.Result, error) {
	var known, free []pertopic.Pool
	pinned := make([][]int32, problem.Members)
	for _, pool := range eligible {
		var classified, homeless []int32
		for _, i := range pool.Partitions {
			switch {
			case !math.IsNaN(problem.Spread[i]):
				classified = append(classified, i)
			case homes[i] != None:
				pinned[homes[i]] = append(pinned[homes[i]], i)
			default:
				homeless = append(homeless, i)
			}
		}
		known = append(known, pertopic.Pool{Partitions: classified, Members: pool.Members})
		free = append(free, pertopic.Pool{Partitions: homeless, Members: pool.Members, Free: true})
	}

	// A member's pinned partitions become a pool that only this member may own,
	// so that they count for its total. These pools come first, so that the free
	// ones even them out: what gathers on one member cannot move again.
	var pools []pertopic.Pool
	for member, partitions := range pinned {
		pools = append(pools, pertopic.Pool{Partitions: partitions, Members: []int32{int32(member)}})
	}
	pools = slices.Concat(pools, free, pertopic.Split(known, problem.Spread))
	return pertopic.Solve(&problem.Problem, pools, options.Even.Budget)
}

// shareUnknown lets each member that has nothing of a pool take partitions of
// unknown class from the member that has most of the pool, as far as that evens
// out their totals. They all come from one member, so the taker has no more of
// any class than the giver had. It reports whether it has changed an owner.
func (p *Problem) shareUnknown(pools []pertopic.Pool, owner []int32) (changed bool) {
	totals := make([]int, p.Members)
	for _, m := range owner {
		if m != None {
			totals[m]++
		}
	}
	capacity := func(m int32) float64 { return float64(p.CapacityOf(int(m))) }
	// A member's last partition adds this to Σ total²/capacity, once the
	// member has so many more.
	cost := func(m int32, more int) float64 { return float64(2*(totals[m]+more)-1) / capacity(m) }

	held := make([][]int32, p.Members)
	for _, pool := range pools {
		if len(pool.Members) == 0 {
			continue
		}
		clear(held)
		for _, i := range pool.Partitions {
			held[owner[i]] = append(held[owner[i]], i)
		}

		readers := pertopic.Readers(&p.Problem, pool.Members)
		for {
			taker := slices.MinFunc(readers, func(a, b int32) int {
				return cmp.Or(len(held[a])-len(held[b]), cmp.Compare(cost(a, 1), cost(b, 1)))
			})
			if len(held[taker]) > 0 {
				break
			}
			giver := slices.MaxFunc(readers, func(a, b int32) int {
				return cmp.Or(len(held[a])-len(held[b]), cmp.Compare(cost(a, 0), cost(b, 0)))
			})

			// Neighbors often share a class, so the two members take turns.
			offered := held[giver]
			held[giver] = nil
			for _, i := range offered {
				isTurn := float64(len(held[taker]))*capacity(giver) <= float64(len(held[giver]))*capacity(taker)
				if isTurn && math.IsNaN(p.Spread[i]) && cost(taker, 1) < cost(giver, 0) {
					owner[i] = taker
					totals[taker]++
					totals[giver]--
					changed = true
				}
				held[owner[i]] = append(held[owner[i]], i)
			}
			if len(held[taker]) == 0 { // any other taker would cost more
				break
			}
		}
	}
	return changed
}

// OptimumPerTopic is like [Optimum], for the objectives of package pertopic.
// The excess is that of the topics or, if they are all even, that of the
// totals.
func OptimumPerTopic(problem *Problem, owner []int32) (Optimal, error) {
	if !problem.countable() || problem.spreadUnknown() {
		return Optimal{}, nil
	}

	pools := problem.pools()
	best, err := pertopic.Solve(&problem.Problem, pools, 0)
	if err != nil || best.Stopped != balance.Complete || problem.misplaces(pools, owner) {
		return Optimal{}, err
	}

	optimal := Optimal{Known: true, MovesKnown: true}
	for i, m := range best.Owner {
		if was := problem.OwnerOf(int32(i)); was != None && was != m {
			optimal.Moves++
		}
	}

	// The members' totals are their counts in one pool of all partitions.
	var all pertopic.Pool
	for _, pool := range pools {
		all.Partitions = append(all.Partitions, pool.Partitions...)
	}
	for _, level := range [][]pertopic.Pool{pools, {all}} {
		least := problem.squares(level, best.Owner)
		if excess := problem.squares(level, owner) - least; excess > least*roundingError {
			optimal.Excess = excess / least
			break
		}
	}
	return optimal, nil
}

// misplaces reports whether a draining member has a partition that another
// member could take.
func (p *Problem) misplaces(pools []pertopic.Pool, owner []int32) bool {
	return slices.ContainsFunc(pools, func(pool pertopic.Pool) bool {
		readers := pertopic.Readers(&p.Problem, pool.Members)
		return slices.ContainsFunc(pool.Partitions, func(i int32) bool {
			_, reads := slices.BinarySearch(readers, owner[i])
			return owner[i] >= 0 && !reads
		})
	})
}

// squares returns Σ count²/capacity over the members of each pool.
func (p *Problem) squares(pools []pertopic.Pool, owner []int32) (sum float64) {
	counts := make([]int32, p.Members)
	for _, pool := range pools {
		for _, i := range pool.Partitions {
			if owner[i] >= 0 {
				counts[owner[i]]++
			}
		}

		for member, count := range counts {
			sum += float64(count) * float64(count) / float64(p.CapacityOf(member))
		}
		clear(counts)
	}
	return sum
}
