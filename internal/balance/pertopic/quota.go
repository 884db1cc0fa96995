package pertopic

import (
	"container/heap"
	"slices"
)

// marginal returns what a member's nth partition adds to Σ count²/capacity.
// Counts are below 2³⁰ and capacities below 2²⁰, so the results compare exactly
// as the fractions do.
func marginal(n, capacity int32) float64 { return float64(2*n-1) / float64(capacity) }

// A quota describes all the most even divisions of a pool: each member gets its
// floor, and some of the tied members get one more.
type quota struct {
	floor  int32
	floors []int32 // by position in Pool.Members; nil if all are equal to floor
	tied   []int32
	extras int
}

func (q *quota) floorOf(position int) int32 {
	if q.floors == nil {
		return q.floor
	}
	return q.floors[position]
}

// divide returns the quota of a pool that has members and partitions.
func (s *solver) divide(p Pool) quota {
	differs := func(m int32) bool { return s.members[m].capacity != s.members[p.Members[0]].capacity }
	if s.problem.Capacity != nil && slices.ContainsFunc(p.Members, differs) {
		return s.divideByCapacity(p)
	}
	q := quota{floor: int32(len(p.Partitions) / len(p.Members)), extras: len(p.Partitions) % len(p.Members)}
	if q.extras > 0 {
		q.tied = p.Members
	}
	return q
}

func (s *solver) divideByCapacity(p Pool) quota {
	d := &division{counts: make([]int32, len(p.Members)), capacities: make([]int32, len(p.Members))}
	for k, m := range p.Members {
		d.capacities[k] = s.members[m].capacity
	}
	d.fill(len(p.Partitions))
	level := 0.0
	for k, n := range d.counts {
		level = max(level, marginal(n, d.capacities[k]))
	}
	q := quota{floors: d.counts}
	for k, m := range p.Members {
		if marginal(d.counts[k], d.capacities[k]) == level {
			d.counts[k]--
			q.extras++
		}
		if d.next(k) == level {
			q.tied = append(q.tied, m)
		}
	}
	return q
}

// A division is a heap of members, by the marginal of their next partition.
type division struct {
	counts, capacities []int32
	order              []int
}

// fill finds one of the most even divisions of n partitions.
func (d *division) fill(n int) {
	var total int64
	for _, c := range d.capacities {
		total += int64(c)
	}
	// Rounding adds at most half a partition for each member, so these counts
	// sum to n or less.
	halves := int64(max(0, 2*n-len(d.counts)))
	for k, c := range d.capacities {
		d.counts[k] = int32((halves*int64(c) + total) / (2 * total))
		d.order = append(d.order, k)
		n -= int(d.counts[k])
	}
	heap.Init(d)
	for range n {
		d.counts[d.order[0]]++
		heap.Fix(d, 0)
	}
}

func (d *division) next(k int) float64 { return marginal(d.counts[k]+1, d.capacities[k]) }

func (d *division) Len() int           { return len(d.order) }
func (d *division) Less(i, j int) bool { return d.next(d.order[i]) < d.next(d.order[j]) }
func (d *division) Swap(i, j int)      { d.order[i], d.order[j] = d.order[j], d.order[i] }
func (d *division) Push(any)           { panic("pertopic: the heap does not grow") }
func (d *division) Pop() any           { panic("pertopic: the heap does not shrink") }
