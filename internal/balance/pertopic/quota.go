package pertopic

import (
	"container/heap"
	"slices"
)

// marginal returns what a member's nth partition adds to Σ count²/capacity,
// where n² - (n-1)² = 2n-1. Counts are below 2³⁰ and capacities below 2²⁰, so
// the results compare exactly as the fractions do.
func marginal(n, capacity int32) float64 { return float64(2*n-1) / float64(capacity) }

// A quota describes all the most even divisions of a pool: each member gets its
// floor, and some of the tied members get one more.
type quota struct {
	floor  int32
	floors []int32 // by position in Pool.Members; nil if all are equal to floor
	tied   []int32 // the members that may get one more
	extras int     // how many of them do
}

func (q *quota) floorOf(position int) int32 {
	if q.floors == nil {
		return q.floor
	}
	return q.floors[position]
}

// divide returns the quota of a pool that has members and partitions.
func (s *solver) divide(pool Pool) quota {
	if pool.Free { // any division will do, so every member ties
		return quota{floors: make([]int32, len(pool.Members)), tied: pool.Members}
	}

	differs := func(m int32) bool { return s.members[m].capacity != s.members[pool.Members[0]].capacity }
	if s.problem.Capacity != nil && slices.ContainsFunc(pool.Members, differs) {
		return s.divideByCapacity(pool)
	}

	// With equal capacities, all members tie for the remainder.
	even := quota{
		floor:  int32(len(pool.Partitions) / len(pool.Members)),
		extras: len(pool.Partitions) % len(pool.Members),
	}
	if even.extras > 0 {
		even.tied = pool.Members
	}
	return even
}

// divideByCapacity is divide for members of unequal capacities. It finds one
// most even division, and derives all the others from it.
func (s *solver) divideByCapacity(pool Pool) quota {
	even := &division{counts: make([]int32, len(pool.Members)), capacities: make([]int32, len(pool.Members))}
	for k, m := range pool.Members {
		even.capacities[k] = s.members[m].capacity
	}
	even.fill(len(pool.Partitions))

	// The level is the marginal of the costliest partition handed out.
	level := 0.0
	for k, n := range even.counts {
		level = max(level, marginal(n, even.capacities[k]))
	}

	// Every most even division has all the partitions below the level. Those
	// exactly at it are the extras: take them out of the floors, and let each
	// member tie whose next partition would cost the same.
	result := quota{floors: even.counts}
	for k, member := range pool.Members {
		if marginal(even.counts[k], even.capacities[k]) == level {
			even.counts[k]--
			result.extras++
		}
		if even.next(k) == level {
			result.tied = append(result.tied, member)
		}
	}
	return result
}

// A division is a heap of members, by the marginal of their next partition.
type division struct {
	counts, capacities []int32
	order              []int
}

// fill finds one of the most even divisions of the partitions. This is the
// Sainte-Laguë method of apportionment.
func (d *division) fill(partitions int) {
	var total int64
	for _, c := range d.capacities {
		total += int64(c)
	}

	// Start from rounded proportional shares. Rounding adds at most half a
	// partition for each member, so holding that much back keeps the sum within
	// the number of partitions. Counting in halves keeps to integers.
	halves := int64(max(0, 2*partitions-len(d.counts)))
	for k, capacity := range d.capacities {
		d.counts[k] = int32((halves*int64(capacity) + total) / (2 * total))
		d.order = append(d.order, k)
		partitions -= int(d.counts[k])
	}

	// Each remaining partition goes where it adds least.
	heap.Init(d)
	for range partitions {
		d.add()
	}
}

// add gives one partition to the first member of the heap, and returns that
// member's position.
func (d *division) add() int {
	k := d.order[0]
	d.counts[k]++
	heap.Fix(d, 0)
	return k
}

// next returns the marginal of the next partition of the member at position k.
func (d *division) next(k int) float64 { return marginal(d.counts[k]+1, d.capacities[k]) }

func (d *division) Len() int           { return len(d.order) }
func (d *division) Less(i, j int) bool { return d.next(d.order[i]) < d.next(d.order[j]) }
func (d *division) Swap(i, j int)      { d.order[i], d.order[j] = d.order[j], d.order[i] }
func (d *division) Push(any)           { panic("pertopic: the heap does not grow") }
func (d *division) Pop() any           { panic("pertopic: the heap does not shrink") }
