package pertopic

import (
	"math"

	"github.com/assignkit/assignkit/internal/balance"
)

// A node is a member or a pool in the graph of transfers. An arc leads from a
// member to each pool whose extra it holds, and from a pool to each tied member
// without one. An arc's length is the number of moves that it adds.
//
// The moves are always the fewest for the present totals: deal starts that way,
// and transfers along shortest paths keep it so.
type node struct {
	distance int32
	queued   bool
	onPath   bool
	arc      int // the next arc to try; earlier ones lead to no taker
}

const unreached = math.MaxInt32

// last and next return the marginals of a member's last and next partition.
func (m *member) last() float64 { return marginal(m.load, m.capacity) }
func (m *member) next() float64 { return marginal(m.load+1, m.capacity) }

// even transfers extras until the totals are most even, with the fewest moves.
// It returns the stage at which the budget ran out.
func (s *solver) even() balance.Stage {
	for {
		top, bottom := s.extremes(func(m *member) bool { return !m.done })
		if bottom > top {
			return balance.Complete
		}
		if s.left < 0 && bottom < top {
			return balance.Balance
		}
		if s.left < 0 {
			return balance.Moves
		}
		s.measureFrom(top)
		improved := s.improve()
		for m := range s.members {
			if !improved && s.members[m].distance != unreached {
				s.members[m].done = true
			}
		}
	}
}

// extremes returns the highest marginal that one of the included members can
// give up, and the lowest that one can take on.
func (s *solver) extremes(include func(*member) bool) (top, bottom float64) {
	bottom = math.Inf(1)
	for k := range s.members {
		m := &s.members[k]
		if !include(m) {
			continue
		}
		bottom = min(bottom, m.next())
		if len(m.extras) > 0 {
			top = max(top, m.last())
		}
	}
	return top, bottom
}

// measureFrom finds the distances from the members whose last marginal is top.
// It is Bellman and Ford's algorithm, as arcs can be negative.
func (s *solver) measureFrom(top float64) {
	var members, pools []int32
	for t := range s.pools {
		s.pools[t].node = node{distance: unreached}
		s.pools[t].taker = 0
	}
	for k := range s.members {
		m := &s.members[k]
		m.node = node{distance: unreached}
		if !m.done && m.last() == top {
			members = m.relax(0, int32(k), members)
		}
	}
	s.left -= int64(len(s.pools) + len(s.members))
	for len(members) > 0 {
		pools = s.relaxPools(members, pools[:0])
		members = s.relaxMembers(pools, members[:0])
	}
}

// relax lowers a node's distance, and then adds its number to the queue.
func (n *node) relax(distance, number int32, queue []int32) []int32 {
	if distance >= n.distance {
		return queue
	}
	n.distance = distance
	if n.queued {
		return queue
	}
	n.queued = true
	return append(queue, number)
}

func (s *solver) relaxPools(members, queue []int32) []int32 {
	for _, k := range members {
		m := &s.members[k]
		m.queued = false
		for _, e := range m.extras {
			p := &s.pools[e.pool]
			queue = p.relax(m.distance+int32(p.flags[e.position]&saves), e.pool, queue)
		}
		s.left -= int64(len(m.extras))
	}
	return queue
}

func (s *solver) relaxMembers(pools, queue []int32) []int32 {
	for _, t := range pools {
		p := &s.pools[t]
		p.queued = false
		for k, f := range p.flags {
			if m := &s.members[p.tied[k]]; f&holds == 0 && !m.done {
				queue = m.relax(p.distance-int32(f), p.tied[k], queue)
			}
		}
		s.left -= int64(len(p.flags))
	}
	return queue
}

// improve makes transfers among the reached members, and reports whether any
// was worth making.
func (s *solver) improve() bool {
	top, bottom := s.extremes(func(m *member) bool { return m.distance != unreached })
	if bottom >= top { // the totals are even, but a transfer may undo a move
		return s.transfer(
			func(m *member) bool { return m.last() == top && m.distance == 0 },
			func(m *member) bool { return m.next() == top && m.distance < 0 },
		)
	}
	// Any level between the extremes gives progress. The mean gives most.
	level := min(top, max(s.meanMarginal(), math.Nextafter(bottom, top)))
	return s.transfer(
		func(m *member) bool { return m.last() >= level },
		func(m *member) bool { return m.next() < level },
	)
}

func (s *solver) meanMarginal() float64 {
	var load, capacity int64
	for k := range s.members {
		if m := &s.members[k]; m.distance != unreached {
			load += int64(m.load)
			capacity += int64(m.capacity)
		}
	}
	return float64(2*load) / float64(capacity)
}

// transfer passes extras from givers to takers along shortest paths, and
// reports whether it found any path.
func (s *solver) transfer(gives, takes func(*member) bool) (found bool) {
	for k := range s.members {
		m := &s.members[k]
		for m.distance != unreached && gives(m) {
			gave := s.giveUp(m, takes)
			if !gave {
				break
			}
			found = true
		}
	}
	return found
}

// giveUp passes one of a member's extras on, so that a taker gains one.
func (s *solver) giveUp(m *member, takes func(*member) bool) bool {
	m.onPath = true
	defer func() { m.onPath = false }()
	for ; m.arc < len(m.extras); m.arc++ {
		s.left--
		e := m.extras[m.arc]
		p := &s.pools[e.pool]
		if p.onPath || p.distance != m.distance+int32(p.flags[e.position]&saves) {
			continue
		}
		position, found := s.receiver(p, takes)
		if found {
			s.withdraw(m, m.arc)
			s.grant(extra{e.pool, int32(position)})
			return true
		}
	}
	return false
}

// receiver finds a tied member for one of a pool's extras: a taker, or else a
// member that has just given up another extra for it.
func (s *solver) receiver(p *pool, takes func(*member) bool) (position int, found bool) {
	p.onPath = true
	defer func() { p.onPath = false }()
	for ; p.taker < len(p.tied); p.taker++ {
		s.left--
		if m := s.successor(p, p.taker); m != nil && takes(m) {
			return p.taker, true
		}
	}
	for ; p.arc < len(p.tied); p.arc++ {
		s.left--
		m := s.successor(p, p.arc)
		if m == nil {
			continue
		}
		found = s.giveUp(m, takes)
		if found {
			return p.arc, true
		}
	}
	return 0, false
}

// successor returns a pool's tied member if a shortest path can go on to it.
func (s *solver) successor(p *pool, position int) *member {
	m := &s.members[p.tied[position]]
	f := p.flags[position]
	if f&holds != 0 || m.onPath || m.distance != p.distance-int32(f) {
		return nil
	}
	return m
}
