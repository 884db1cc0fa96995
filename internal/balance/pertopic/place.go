package pertopic

import (
	"cmp"
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
)

// place picks the partitions that make up each member's count of each pool.
func (s *solver) place() (balance.Result, error) {
	result := balance.Result{
		Owner: slices.Repeat([]int32{balance.None}, s.problem.Base(len(s.problem.Partitions))),
		Loads: make([]int32, len(s.members)),
	}
	for m := range s.members {
		result.Loads[m] = s.members[m].load
	}

	// The pools share counts, which must be all 0 before each of them.
	counts := make([]int32, len(s.members))
	for i := range s.pools {
		pool := &s.pools[i]
		pool.count(counts)
		if s.problem.MemberRack == nil || s.problem.RackStart == nil || len(pool.Members) == 1 {
			if pool.Free {
				pool.placeInTurn(counts, result.Owner)
			} else {
				s.placeInOrder(pool, counts, result.Owner)
			}
			continue
		}

		stopped, err := s.placeByRack(pool, counts, result.Owner)
		if err != nil {
			return balance.Result{}, err
		}
		result.Stopped = cmp.Or(result.Stopped, stopped)
		clear(counts)
	}
	return result, nil
}

// count sets each member's number of the pool's partitions: its floor, plus 1
// if it holds an extra. All counts must be 0 beforehand.
func (p *pool) count(counts []int32) {
	// A small topic has only floors of 0. Writing those too makes
	// BenchmarkPerTopic in internal/measure/peers up to a fifth slower.
	if p.floor > 0 || p.floors != nil {
		for k, m := range p.Members {
			counts[m] = p.floorOf(k)
		}
	}

	for k, f := range p.flags {
		if f.holds {
			counts[p.tied[k]]++
		}
	}
}

// placeInOrder lets owners keep partitions up to their counts, and gives the
// rest to the members in order. It leaves all counts at 0.
func (s *solver) placeInOrder(pool *pool, counts, owner []int32) {
	for _, partition := range pool.Partitions {
		if m := s.problem.OwnerOf(partition); m != balance.None && counts[m] > 0 {
			owner[partition] = m
			counts[m]--
		}
	}

	// The counts add up to the partitions that are left, so next stays in
	// range.
	next := 0
	for _, partition := range pool.Partitions {
		if owner[partition] != balance.None {
			continue
		}
		for counts[pool.Members[next]] == 0 {
			next++
		}
		owner[partition] = pool.Members[next]
		counts[owner[partition]]--
	}
}

// placeInTurn gives the members one partition each in turn, up to their counts.
// It leaves all counts at 0. The classes of a free pool are not known, and
// neighboring partitions often share one.
func (p *pool) placeInTurn(counts, owner []int32) {
	queue := slices.DeleteFunc(slices.Clone(p.Members), func(m int32) bool { return counts[m] == 0 })
	for k, partition := range p.Partitions {
		m := queue[k]
		owner[partition] = m
		counts[m]--
		if counts[m] > 0 {
			queue = append(queue, m)
		}
	}
}

// placeByRack has package balance solve the pool as a group of its own. The
// counts serve as capacities, so the only balanced result has exactly those
// counts. That leaves package balance to optimize moves and racks.
func (s *solver) placeByRack(pool *pool, counts, owner []int32) (balance.Stage, error) {
	all := s.problem
	members := slices.DeleteFunc(slices.Clone(pool.Members), func(m int32) bool { return counts[m] == 0 })
	alone := &balance.Problem{
		Partitions: []int32{int32(len(pool.Partitions))}, Members: len(members), RackStart: []int32{0},
	}
	for _, m := range members {
		alone.Capacity = append(alone.Capacity, counts[m])
		alone.MemberRack = append(alone.MemberRack, all.MemberRack[m])
	}

	// The smaller problem numbers its members by their positions in members.
	for _, partition := range pool.Partitions {
		position, found := slices.BinarySearch(members, s.problem.OwnerOf(partition))
		if !found {
			position = balance.None
		}
		alone.Owner = append(alone.Owner, int32(position))

		racks := all.PartitionRacks[all.RackStart[partition]:all.RackStart[partition+1]]
		alone.PartitionRacks = append(alone.PartitionRacks, racks...)
		alone.RackStart = append(alone.RackStart, int32(len(alone.PartitionRacks)))
	}

	// Each pool gets an equal part of the remaining budget. It must be
	// positive, since 0 means the default and less means no limit.
	budget := max(1, s.left/s.shared)
	result, err := balance.Solve(alone, balance.Options{Budget: budget})
	if err != nil {
		return balance.Complete, err
	}

	for k, partition := range pool.Partitions {
		owner[partition] = members[result.Owner[k]]
	}
	return result.Stopped, nil
}
