package weighted

// This file hands a problem to the exact solvers if balancing means counting.

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
	"github.com/assignkit/assignkit/internal/balance/pertopic"
)

// solveExact solves a problem whose items all weigh the same. The exact solvers
// know no limits, so decided is also false if their result exceeds a member's
// limit, MaxMoves or MaxWeight.
func solveExact(problem *Problem, options Options) (result Result, decided bool, err error) {
	var even balance.Result
	var units []Unit
	switch {
	case problem.Prefer != nil:
		return Result{}, false, nil
	case options.PerTopic:
		even, err = pertopic.Solve(&problem.Problem, problem.pools(), options.Even.Budget)
	case !problem.joinsPartitions() && problem.uniform():
		even, err = problem.solvePartitions(options.Even)
	case problem.Together == nil:
		return Result{}, false, nil
	default:
		units = problem.Units()
		if slices.ContainsFunc(units, func(u Unit) bool { return u.Weight != units[0].Weight || u.Weight == 0 }) {
			return Result{}, false, nil
		}
		even, err = problem.solveUnits(units, options.Even)
	}
	if err != nil {
		return Result{}, false, err
	}

	result = problem.evenResult(even, units)
	limits, _ := problem.limits()
	for m, count := range result.Counts {
		if count > limits[m] {
			return Result{}, false, nil
		}
	}
	bounds := options.settings(problem)
	decided = result.Voluntary <= bounds.maxMoves && result.VoluntaryWeight <= bounds.maxWeight
	return result, decided, nil
}

// countable reports whether p has equal weights, and no other constraint than
// eligibility.
func (p *Problem) countable() bool {
	return p.Together == nil && p.Limit == 0 && p.Limits == nil && p.Prefer == nil && p.uniform()
}

// joinsPartitions reports whether two partitions have the same Together key.
func (p *Problem) joinsPartitions() bool {
	seen := map[int32]bool{}
	for _, key := range p.Together {
		if seen[key] {
			return true
		}
		seen[key] = key >= 0
	}
	return false
}

// solvePartitions balances the counts of partitions. Package balance knows
// eligibility only by topic, so each pool becomes a topic.
func (p *Problem) solvePartitions(options balance.Options) (balance.Result, error) {
	pooled := p.Problem
	pooled.Capacity = p.shares()
	if p.Eligible == nil && p.leaving == nil {
		return balance.Solve(&pooled, options)
	}

	pools := p.pools()
	pairs := 0
	for _, pool := range pools {
		pairs += len(pool.Members)
	}

	order := make([]int32, 0, p.Base(len(p.Partitions))) // p's number of each partition in pooled
	pooled.Partitions = nil
	pooled.Start = []int32{0}
	pooled.Subscribers = slices.Grow([]int32(nil), pairs)
	for _, pool := range pools {
		order = append(order, pool.Partitions...)
		pooled.Partitions = append(pooled.Partitions, int32(len(pool.Partitions)))
		pooled.Subscribers = append(pooled.Subscribers, pool.Members...)
		pooled.Start = append(pooled.Start, int32(len(pooled.Subscribers)))
	}
	reorder(&pooled, order)

	even, err := balance.Solve(&pooled, options)
	if err != nil {
		return even, err
	}

	owner := slices.Repeat([]int32{None}, p.Base(len(p.Partitions)))
	for k, partition := range order {
		owner[partition] = even.Owner[k]
	}
	even.Owner = owner
	for i, k := range even.Localized {
		even.Localized[i] = order[k]
	}
	slices.Sort(even.Localized)
	return even, nil
}

// reorder replaces a problem's owners and racks with those of the listed
// partitions.
func reorder(p *balance.Problem, order []int32) {
	if owner := p.Owner; owner != nil {
		p.Owner = make([]int32, len(order))
		for k, partition := range order {
			p.Owner[k] = owner[partition]
		}
	}
	if p.MemberRack == nil || p.RackStart == nil {
		return
	}

	start, racks := p.RackStart, p.PartitionRacks
	p.RackStart = make([]int32, 1, len(order)+1)
	p.PartitionRacks = make([]int32, 0, len(racks))
	for _, partition := range order {
		p.PartitionRacks = append(p.PartitionRacks, racks[start[partition]:start[partition+1]]...)
		p.RackStart = append(p.RackStart, int32(len(p.PartitionRacks)))
	}
}

// staying returns the members that are not leaving, or all if none stays.
func (p *Problem) staying(members []int32) []int32 {
	if p.leaving == nil {
		return members
	}

	list := slices.DeleteFunc(slices.Clone(members), p.isLeaving)
	if len(list) == 0 {
		return members
	}
	return list
}

// unitProblem presents each unit as a partition. Consecutive units with the
// same members form a topic.
func (p *Problem) unitProblem(units []Unit) *balance.Problem {
	problem := &balance.Problem{Members: p.Members, Capacity: p.shares(), Host: p.Host, Start: []int32{0}}
	problem.Owner = slices.Grow(problem.Owner, len(units))
	for k := range units {
		unit := &units[k]
		if k == 0 || unit.class != units[k-1].class && !slices.Equal(unit.Members, units[k-1].Members) {
			problem.Subscribers = append(problem.Subscribers, unit.Members...)
			problem.Start = append(problem.Start, int32(len(problem.Subscribers)))
			problem.Partitions = append(problem.Partitions, 0)
		}
		problem.Partitions[len(problem.Partitions)-1]++
		problem.Owner = append(problem.Owner, unit.Home)
	}
	return problem
}

// solveUnits sorts units, and balances their counts. Only the result's Owner,
// which is by partition, and Stopped are set.
func (p *Problem) solveUnits(units []Unit, options balance.Options) (balance.Result, error) {
	// Each class then makes one topic, which keeps the solver's input small.
	slices.SortStableFunc(units, func(a, b Unit) int { return cmp.Compare(a.class, b.class) })
	even, err := balance.Solve(p.unitProblem(units), options)
	if err != nil {
		return balance.Result{}, err
	}

	owner := slices.Repeat([]int32{None}, len(p.Together))
	for k, unit := range units {
		for _, partition := range unit.Partitions {
			owner[partition] = even.Owner[k]
		}
	}
	return balance.Result{Owner: owner, Stopped: even.Stopped}, nil
}

// evenResult converts an exact solver's result, and adds the loads and moves.
// units is nil if the solver has assigned single partitions.
func (p *Problem) evenResult(even balance.Result, units []Unit) Result {
	result := Result{Owner: even.Owner, Counts: make([]int32, p.Members), Loads: make([]int64, p.Members)}
	if even.Stopped != balance.Complete {
		result.Stopped = even.Stopped.String()
	}
	if units != nil {
		result.Split = p.Split()
	}

	// The exact solvers keep no journal, so every move reports the loads before
	// and after the whole rebalance.
	before := make([]int64, p.Members)
	for i, to := range even.Owner {
		if from := p.OwnerOf(int32(i)); from != None {
			before[from] += p.weight(int32(i))
		}
		if to != None {
			result.Loads[to] += p.weight(int32(i))
			result.Counts[to]++
		}
	}

	homes := p.partitionHomes(units)
	for i, to := range even.Owner {
		partition := int32(i)
		from := p.OwnerOf(partition)
		if to == None {
			result.Unassigned = append(result.Unassigned, Unassigned{partition, Ineligible})
			continue
		}
		if to == from {
			continue
		}

		move := Move{Partition: partition, From: from, To: to, Reason: Placed, Member: to, Giver: None}
		move.ToLoad = [2]int64{before[to], result.Loads[to]}
		move.Forced = from == None || from != homes[i]
		if to == homes[i] {
			move.Reason = Joined
		}
		if !move.Forced {
			move.Reason = Evened
			if _, localized := slices.BinarySearch(even.Localized, partition); localized {
				move.Reason = Localized
			}
			move.Giver = from
			move.GiverLoad = [2]int64{before[from], result.Loads[from]}
			result.Voluntary++
			result.VoluntaryWeight += p.weight(partition)
		}
		result.Moves = append(result.Moves, move)
	}
	return result
}

// partitionHomes returns the home of each partition's unit, or of the partition
// itself if units is nil.
func (p *Problem) partitionHomes(units []Unit) []int32 {
	homes := slices.Repeat([]int32{None}, p.Base(len(p.Partitions)))
	for _, unit := range units {
		for _, partition := range unit.Partitions {
			homes[partition] = unit.Home
		}
	}
	if units != nil {
		return homes
	}

	classes, classOf := p.classify(p.shares(), p.leaving)
	for i, class := range classOf {
		if from := p.OwnerOf(int32(i)); from != None && classes.has(class, from) {
			homes[i] = from
		}
	}
	return homes
}

// tolerate returns an assignment without voluntary moves if that is within the
// tolerance, and otherwise the exact result. A group that must move anyway thus
// gets the best balance, and stays settled for longer.
func tolerate(ctx context.Context, problem *Problem, options Options, exact Result) (Result, error) {
	if !options.Tolerant || options.settings(problem).tolerance == 0 || exact.Voluntary == 0 {
		return exact, nil
	}

	s := newSolver(ctx, problem, options)
	s.findHomes()
	s.setFairShares()
	s.keep()
	s.place()
	s.rebalancePlaced()
	if s.cancelled {
		return Result{}, ctx.Err()
	}

	// The shares are approximate. Without a margin, their error would decide
	// whether a load at the edge of the tolerance moves.
	tolerance := s.o.tolerance + fillPrecise

	// With few items, even the exact loads can miss their targets.
	for m, load := range s.load {
		if load != exact.Loads[m] && math.Abs(float64(load)-s.target[m]) > float64(tolerance*s.target[m]) {
			return exact, nil
		}
	}

	kept := s.result()
	if len(kept.Moves) >= len(exact.Moves) || len(kept.Unassigned) > len(exact.Unassigned) || kept.Stopped != "" {
		return exact, nil
	}
	return kept, nil
}
