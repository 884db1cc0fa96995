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
	"math"
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
)

// A Pool is a set of partitions that is spread evenly, usually a topic.
type Pool struct {
	Partitions []int32 // indexes into Problem.Owner
	Members    []int32 // those that may own them, ascending
}

// Topics returns a pool for each topic of a valid problem.
func Topics(p *balance.Problem) []Pool {
	numbers := make([]int32, max(p.Base(len(p.Partitions)), p.Members))
	for i := range numbers {
		numbers[i] = int32(i)
	}
	pools := make([]Pool, len(p.Partitions))
	base := int32(0)
	for t, n := range p.Partitions {
		pools[t] = Pool{Partitions: numbers[base : base+n], Members: numbers[:p.Members]}
		if p.Start != nil {
			pools[t].Members = p.Subscribers[p.Start[t]:p.Start[t+1]]
		}
		base += n
	}
	return pools
}

// Solve assigns the partitions of a valid problem, each of which must be in one
// pool. It sets the result's Owner, Loads and Stopped. The budget is that of
// [balance.Options]; every pool is even however small it is.
func Solve(p *balance.Problem, pools []Pool, budget int64) (balance.Result, error) {
	s := newSolver(p, pools)
	s.left = cmp.Or(budget, balance.DefaultBudget)
	if budget < 0 {
		s.left = math.MaxInt64
	}
	s.deal()
	stopped := s.even()
	r, err := s.place()
	r.Stopped = cmp.Or(stopped, r.Stopped)
	return r, err
}

// A solver decides which of the tied members get each pool's extras.
type solver struct {
	problem *balance.Problem
	pools   []pool
	members []member
	left    int64 // the remaining budget
}

type pool struct {
	Pool
	quota
	flags []flags // for each tied member
	node
	taker int // the next tied member to consider as the end of a path
}

// flags describes a tied member's part in a pool.
type flags uint8

const (
	saves flags = 1 << iota // the member owns more than its floor, so an extra saves a move
	holds                   // the member has an extra
)

type member struct {
	capacity int32 // 1 for a draining member, which competes only with others that drain
	load     int32
	extras   []extra
	node
	done bool // no transfer from, to or through the member improves anything
}

// An extra names a pool, and a position among its tied members.
type extra struct{ pool, position int32 }

func newSolver(p *balance.Problem, pools []Pool) *solver {
	s := &solver{problem: p, pools: make([]pool, 0, len(pools)), members: make([]member, p.Members)}
	for m := range s.members {
		s.members[m].capacity = 1
		if p.Capacity != nil {
			s.members[m].capacity = max(1, p.Capacity[m])
		}
	}
	for _, given := range pools {
		if len(given.Members) > 0 && len(given.Partitions) > 0 {
			given.Members = Readers(p, given.Members)
			s.pools = append(s.pools, pool{Pool: given, quota: s.divide(given)})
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

// owner returns the present owner of partition i, or None.
func (s *solver) owner(i int32) int32 {
	if s.problem.Owner == nil || uint32(s.problem.Owner[i]) >= uint32(len(s.members)) {
		return balance.None
	}
	return s.problem.Owner[i]
}

// deal hands out the extras with the fewest moves, whatever the totals. Those
// that save no move go round, which already evens out a new group.
func (s *solver) deal() {
	surplus := make([]int32, len(s.members))
	turn := 0
	for t := range s.pools {
		p := &s.pools[t]
		for _, i := range p.Partitions {
			if m := s.owner(i); m != balance.None {
				surplus[m]++
			}
		}
		for k, m := range p.Members {
			s.members[m].load += p.floorOf(k)
			surplus[m] -= p.floorOf(k)
		}
		p.flags = make([]flags, len(p.tied))
		left := p.extras
		for k, m := range p.tied {
			if surplus[m] <= 0 {
				continue
			}
			p.flags[k] = saves
			if left > 0 {
				s.grant(extra{int32(t), int32(k)})
				left--
			}
		}
		for ; left > 0; turn++ {
			if k := turn % len(p.tied); p.flags[k] == 0 {
				s.grant(extra{int32(t), int32(k)})
				left--
			}
		}
		clear(surplus)
	}
}

// grant gives an extra to a tied member.
func (s *solver) grant(e extra) {
	p := &s.pools[e.pool]
	p.flags[e.position] |= holds
	m := &s.members[p.tied[e.position]]
	m.extras = append(m.extras, e)
	m.load++
}

// withdraw takes the extra at an index of a member's list away from it.
func (s *solver) withdraw(m *member, index int) {
	e := m.extras[index]
	s.pools[e.pool].flags[e.position] &^= holds
	last := len(m.extras) - 1
	m.extras[index] = m.extras[last]
	m.extras = m.extras[:last]
	m.load--
}
