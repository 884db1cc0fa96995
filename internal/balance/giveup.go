package balance

import (
	"cmp"
	"slices"
)

// An item is a partition that its owner may have to give up. Its topic field is
// an index into the list of topics being placed.
type item struct{ at, topic int32 }

// reserveItems reserves space in s.items for the partitions of each member that
// is above its quota.
func (s *placement) reserveItems(members []int32, excess int) {
	if s.end == nil {
		s.end = s.problem.memory.int32s(s.problem.Members)
		fill(s.end, -1)
		s.runs, s.highest = s.problem.memory.runs.take(len(s.problem.Partitions)), s.problem.memory.int32s(len(s.problem.Partitions))
	}
	at := int32(0)
	for _, m := range members {
		if s.owned[m] > s.quota[m] {
			s.end[m] = at
			at += s.owned[m]
		}
	}
	if len(s.items) < excess {
		s.items = s.problem.memory.items.take(excess)
	}
}

// A run is the range of a member's partitions that belong to one topic.
type run struct {
	topic, from, to int32 // topic indexes the class's topics; [from, to) indexes the member's partitions
}

// giveUp unassigns the excess partitions of each member that is above its
// quota.
func (s *placement) giveUp(members []int32, receivers int32) {
	runs := s.runs
	for _, m := range members {
		if s.owned[m] <= s.quota[m] {
			continue
		}
		mine := s.items[s.end[m]-s.owned[m] : s.end[m]]
		off := s.owned[m] - s.quota[m]
		s.voluntary += int64(off)
		s.owned[m] -= off
		if s.racks {
			mine = s.dropMisses(mine, m, &off)
		}
		runs = runs[:0]
		for i, it := range mine {
			if i == 0 || it.topic != mine[i-1].topic {
				runs = append(runs, run{it.topic, int32(i), int32(i)})
			}
			runs[len(runs)-1].to++
		}
		if off > 8 {
			off = s.dropLevel(mine, runs, off)
		}
		for ; off > 0; off-- {
			s.dropBest(mine, runs, receivers)
		}
		s.end[m] = -1
	}
}

// dropMisses unassigns at most *off of member m's partitions that have no
// replica in m's rack. It subtracts their number from *off, and returns the
// partitions that m keeps.
func (s *placement) dropMisses(mine []item, m int32, off *int32) []item {
	kept := mine[:0]
	for _, it := range mine {
		if *off > 0 && s.misses(it.at, m) {
			s.owner[it.at] = None
			s.pooled[it.topic]++
			*off--
		} else {
			kept = append(kept, it)
		}
	}
	return kept
}

// dropBest takes one partition from a member, from the topic of which the
// member holds the most. It favours topics with few unassigned partitions, so
// that other members receive a mix of topics.
func (s *placement) dropBest(mine []item, runs []run, receivers int32) {
	best, value := -1, int64(0)
	for j := range runs {
		r := &runs[j]
		if r.from == r.to {
			continue
		}
		if v := int64(r.to-r.from)*int64(max(receivers, 1)) - int64(s.pooled[r.topic]); best < 0 || v > value {
			best, value = j, v
		}
	}
	s.drop(mine, &runs[best])
}

func (s *placement) drop(mine []item, r *run) {
	r.to--
	s.owner[mine[r.to].at] = None
	s.pooled[r.topic]++
}

// dropLevel is a bulk form of dropBest. The off argument is the number of
// partitions to give up. dropLevel cuts the member's highest per-topic counts
// down to a common level. If many partitions remain to be given up, it takes
// them from the topics with the fewest unassigned partitions. It returns how
// many partitions are still to be given up.
func (s *placement) dropLevel(mine []item, runs []run, off int32) int32 {
	a, b := int32(0), int32(0) // binary search for the lowest per-topic cap b that does not remove too many partitions
	for _, r := range runs {
		b = max(b, r.to-r.from)
	}
	for a < b {
		h := a + (b-a)/2
		sum := int64(0)
		for _, r := range runs {
			sum += int64(max(0, r.to-r.from-h))
		}
		if sum <= int64(off) {
			b = h
		} else {
			a = h + 1
		}
	}
	highest := s.highest[:0]
	for j := range runs {
		r := &runs[j]
		for r.to-r.from > b {
			s.drop(mine, r)
			off--
		}
		if r.to-r.from == b && b > 0 {
			highest = append(highest, int32(j))
		}
	}
	if off > 8 {
		slices.SortStableFunc(highest, func(x, y int32) int {
			return cmp.Compare(s.pooled[runs[x].topic], s.pooled[runs[y].topic])
		})
		for _, j := range highest[:off] {
			s.drop(mine, &runs[j])
		}
		off = 0
	}
	return off
}
