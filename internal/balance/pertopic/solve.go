// Package pertopic spreads each topic evenly. Its objectives, in order, are:
//
//  1. Draining members get only partitions that no other member can take.
//  2. Within each topic, Σ count²/capacity is minimal.
//  3. Over the members' totals, Σ load²/capacity is minimal.
//  4. As few partitions as possible leave owners that could keep them.
//  5. With each member's count of each topic fixed, as few partitions as
//     possible are outside their replicas' racks.
//
// The second objective fixes each member's count of a topic, except that some
// members tie for a few extra partitions. Handing out those extras is a
// minimum-cost flow, so objectives 1 to 4 are exact unless the budget runs out.
package pertopic

import (
	"cmp"
	"container/heap"
	"math"
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
)

// A Pool is a set of partitions that is spread evenly, usually a topic.
type Pool struct {
	Partitions []int32 // indexes into Problem.Owner
	Members    []int32 // those that may own them, ascending
	// Free means that the pool is not spread, and counts only for the totals.
	// None of its partitions may have an owner that could keep it. Where the
	// objectives tie, the solver tries to even out the members' counts of this
	// pool and the earlier ones.
	Free bool
}

// Topics returns a pool for each topic of a valid problem. The pools' lists
// share memory.
func Topics(problem *balance.Problem) []Pool {
	// Ranges of partitions and the list of all members are slices of 0, 1, 2...
	numbers := balance.UpTo[int32](max(problem.Base(len(problem.Partitions)), problem.Members))

	pools := make([]Pool, len(problem.Partitions))
	base := int32(0)
	for topic, count := range problem.Partitions {
		pools[topic] = Pool{Partitions: numbers[base : base+count], Members: numbers[:problem.Members]}
		if problem.Start != nil {
			pools[topic].Members = problem.Subscribers[problem.Start[topic]:problem.Start[topic+1]]
		}
		base += count
	}
	return pools
}

// Split divides each pool, so that all partitions of a pool have the same
// class. If classOf is nil, it returns the pools as they are.
func Split[K comparable](pools []Pool, classOf []K) (parts []Pool) {
	if classOf == nil {
		return pools
	}

	for _, whole := range pools {
		for _, partitions := range balance.GroupBy(whole.Partitions, classOf) {
			parts = append(parts, Pool{Partitions: partitions, Members: whole.Members})
		}
	}
	return parts
}

// Solve assigns the partitions of a valid problem, each of which must be in one
// pool. It sets the result's Owner, Loads and Stopped. The budget is that of
// [balance.Options]; pools that are not free are even however small it is.
func Solve(problem *balance.Problem, pools []Pool, budget int64) (balance.Result, error) {
	s := newSolver(problem, pools)
	s.left = cmp.Or(budget, balance.DefaultBudget)
	if budget < 0 {
		s.left = math.MaxInt64
	}

	s.deal()
	stopped := s.even()
	result, err := s.place()
	result.Stopped = cmp.Or(stopped, result.Stopped)
	return result, err
}

// A solver decides which of the tied members get each pool's extras.
type solver struct {
	problem *balance.Problem
	pools   []pool
	members []member
	left    int64 // the remaining budget
	shared  int64 // the number of pools with several members
	relays  bool  // a transfer may pass through other members
}

// A pool is a Pool with the solver's state for it.
type pool struct {
	Pool
	quota
	flags []flags // for each tied member
	node
	taker int // the next tied member to consider as the end of a path
}

// flags describes a tied member's part in a pool.
type flags struct {
	saves bool // the member owns more than its floor, so an extra saves a move
	holds bool // the member has an extra
}

// saving returns the number of moves that an extra saves the member: 1 or 0.
func (f flags) saving() int32 {
	if f.saves {
		return 1
	}
	return 0
}

type member struct {
	capacity int32   // 1 for a draining member, which competes only with others that drain
	load     int32   // partitions of all pools, including the extras
	extras   []extra // the extras that it holds, in no order
	node
	done bool // no transfer from, to or through the member improves anything
}

// An extra names a pool, and a position among its tied members.
type extra struct{ pool, position int32 }

// newSolver computes each pool's quota. It leaves out pools without members,
// whose partitions stay unassigned, and empty ones.
func newSolver(problem *balance.Problem, pools []Pool) *solver {
	s := &solver{problem: problem, pools: make([]pool, 0, len(pools)), members: make([]member, problem.Members)}
	for m := range s.members {
		s.members[m].capacity = problem.CapacityOf(m)
	}

	for _, given := range pools {
		if len(given.Members) > 0 && len(given.Partitions) > 0 {
			given.Members = Readers(problem, given.Members)
			s.pools = append(s.pools, pool{Pool: given, quota: s.divide(given)})
			s.shared += int64(min(1, len(given.Members)-1))
		}
	}
	return s
}

// Readers returns the members that do not drain, or all if each one does.
func Readers(p *balance.Problem, members []int32) []int32 {
	drains := func(m int32) bool { return p.Capacity[m] == 0 }
	if p.Capacity == nil || !slices.ContainsFunc(members, drains) {
		return members
	}

	staying := slices.DeleteFunc(slices.Clone(members), drains)
	if len(staying) == 0 {
		return members
	}
	return staying
}

// deal gives the members their floors, and hands out the extras with the fewest
// moves, whatever the totals.
func (s *solver) deal() {
	surplus := make([]int32, len(s.members))
	turn := 0
	for number := range s.pools {
		pool := &s.pools[number]
		if pool.Free {
			s.dealFree(int32(number))
			continue
		}

		// A member's surplus is what it owns of the pool beyond its floor.
		for _, i := range pool.Partitions {
			if m := s.problem.OwnerOf(i); m != balance.None {
				surplus[m]++
			}
		}
		for k, m := range pool.Members {
			s.members[m].load += pool.floorOf(k)
			surplus[m] -= pool.floorOf(k)
		}

		// An extra lets a member with a surplus keep one more partition.
		pool.flags = make([]flags, len(pool.tied))
		left := pool.extras
		for position, member := range pool.tied {
			if surplus[member] <= 0 {
				continue
			}
			pool.flags[position] = flags{saves: true}
			if left > 0 {
				s.grant(extra{int32(number), int32(position)})
				left--
			}
		}

		// The other extras go round-robin. The turn carries over from pool to
		// pool, which already evens out a new group.
		for ; left > 0; turn++ {
			if position := turn % len(pool.tied); pool.flags[position] == (flags{}) {
				s.grant(extra{int32(number), int32(position)})
				left--
			}
		}
		clear(surplus)
	}
}

// dealFree hands out all partitions of a free pool as extras, for which every
// member ties. Each goes where it adds least to the loads dealt so far.
func (s *solver) dealFree(number int32) {
	pool := &s.pools[number]
	pool.flags = make([]flags, len(pool.tied))

	lightest := &division{order: balance.UpTo[int](len(pool.Members))}
	for _, m := range pool.Members {
		lightest.counts = append(lightest.counts, s.members[m].load)
		lightest.capacities = append(lightest.capacities, s.members[m].capacity)
	}
	heap.Init(lightest)
	for range pool.Partitions {
		s.grant(extra{number, int32(lightest.add())})
	}
}

// hold records that a tied member gains (1) or loses (-1) an extra. A member may
// hold many extras of a free pool, so those change its floor instead.
func (p *pool) hold(position, change int32) {
	if p.Free {
		p.floors[position] += change
		return
	}
	p.flags[position].holds = change > 0
}

// grant gives an extra to a tied member.
func (s *solver) grant(granted extra) {
	pool := &s.pools[granted.pool]
	pool.hold(granted.position, 1)
	holder := &s.members[pool.tied[granted.position]]
	holder.extras = append(holder.extras, granted)
	holder.load++
}

// withdraw takes away holder.extras[index]. The last extra takes its place.
func (s *solver) withdraw(holder *member, index int) {
	withdrawn := holder.extras[index]
	s.pools[withdrawn.pool].hold(withdrawn.position, -1)

	last := len(holder.extras) - 1
	holder.extras[index] = holder.extras[last]
	holder.extras = holder.extras[:last]
	holder.load--
}
