package pertopic

import (
	"cmp"
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
)

// place picks the partitions that make up each member's count of each pool.
func (s *solver) place() (balance.Result, error) {
	r := balance.Result{
		Owner: slices.Repeat([]int32{balance.None}, s.problem.Base(len(s.problem.Partitions))),
		Loads: make([]int32, len(s.members)),
	}
	for m := range s.members {
		r.Loads[m] = s.members[m].load
	}
	counts := make([]int32, len(s.members))
	for t := range s.pools {
		p := &s.pools[t]
		p.count(counts)
		if s.problem.MemberRack == nil || s.problem.RackStart == nil {
			s.placeInOrder(p, counts, r.Owner)
			continue
		}
		stopped, err := s.placeByRack(p, counts, r.Owner)
		if err != nil {
			return balance.Result{}, err
		}
		r.Stopped = cmp.Or(r.Stopped, stopped)
		clear(counts)
	}
	return r, nil
}

// count sets the counts of the pool's members.
func (p *pool) count(counts []int32) {
	if p.floor > 0 || p.floors != nil {
		for k, m := range p.Members {
			counts[m] = p.floorOf(k)
		}
	}
	for k, f := range p.flags {
		if f&holds != 0 {
			counts[p.tied[k]]++
		}
	}
}

// placeInOrder lets owners keep what fits, and fills up with the rest. It leaves
// all counts at 0.
func (s *solver) placeInOrder(p *pool, counts, owner []int32) {
	for _, i := range p.Partitions {
		if m := s.owner(i); m != balance.None && counts[m] > 0 {
			owner[i] = m
			counts[m]--
		}
	}
	k := 0
	for _, i := range p.Partitions {
		if owner[i] != balance.None {
			continue
		}
		for counts[p.Members[k]] == 0 {
			k++
		}
		owner[i] = p.Members[k]
		counts[owner[i]]--
	}
}

// placeByRack solves the pool as a group of its own. With the counts as
// capacities, only those counts are even.
func (s *solver) placeByRack(p *pool, counts, owner []int32) (balance.Stage, error) {
	all := s.problem
	members := slices.DeleteFunc(slices.Clone(p.Members), func(m int32) bool { return counts[m] == 0 })
	alone := &balance.Problem{
		Partitions: []int32{int32(len(p.Partitions))}, Members: len(members), RackStart: []int32{0},
	}
	for _, m := range members {
		alone.Capacity = append(alone.Capacity, counts[m])
		alone.MemberRack = append(alone.MemberRack, all.MemberRack[m])
	}
	for _, i := range p.Partitions {
		position, found := slices.BinarySearch(members, s.owner(i))
		if !found {
			position = balance.None
		}
		alone.Owner = append(alone.Owner, int32(position))
		alone.PartitionRacks = append(alone.PartitionRacks, all.PartitionRacks[all.RackStart[i]:all.RackStart[i+1]]...)
		alone.RackStart = append(alone.RackStart, int32(len(alone.PartitionRacks)))
	}
	r, err := balance.Solve(alone, balance.Options{Budget: max(1, s.left/int64(len(s.pools)))})
	if err != nil {
		return balance.Complete, err
	}
	for k, i := range p.Partitions {
		owner[i] = members[r.Owner[k]]
	}
	return r.Stopped, nil
}
