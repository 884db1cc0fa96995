package weighted

import (
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
	"github.com/assignkit/assignkit/internal/balance/pertopic"
)

// pools returns the sets of partitions of one topic that have the same eligible
// members. Options.PerTopic spreads each evenly.
func (p *Problem) pools() []pertopic.Pool {
	classes := newClasses(p.Words())
	classOf := classes.of(p)
	classes.close(nil, nil)

	var pools []pertopic.Pool
	for _, topic := range pertopic.Topics(&p.Problem) {
		poolOfClass := map[int32]int{}
		for _, partition := range topic.Partitions {
			pool, found := poolOfClass[classOf[partition]]
			if !found {
				pool = len(pools)
				poolOfClass[classOf[partition]] = pool
				pools = append(pools, pertopic.Pool{Members: p.staying(classes.list(classOf[partition]))})
			}
			pools[pool].Partitions = append(pools[pool].Partitions, partition)
		}
	}
	return pools
}

// OptimumPerTopic is like [Optimum], for the objectives of package pertopic.
// The excess is that of the topics or, if they are all even, that of the
// totals.
func OptimumPerTopic(problem *Problem, owner []int32) (Optimal, error) {
	if !problem.countable() {
		return Optimal{}, nil
	}

	pools := problem.pools()
	best, err := pertopic.Solve(&problem.Problem, pools, 0)
	if err != nil || best.Stopped != balance.Complete || problem.misplaces(pools, owner) {
		return Optimal{}, err
	}

	optimal := Optimal{Known: true, MovesKnown: true}
	for i, m := range best.Owner {
		if was := problem.owner(int32(i)); was != None && was != m {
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
			capacity := int32(1)
			if p.Capacity != nil {
				capacity = max(1, p.Capacity[member])
			}
			sum += float64(count) * float64(count) / float64(capacity)
		}
		clear(counts)
	}
	return sum
}
