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
	distance int32 // moves that the shortest path to the node adds, or unreached
	queued   bool  // the node is in a queue of measureFrom
	onPath   bool  // the node is on the depth-first search's current path
	arc      int   // the next arc to try; earlier ones lead to no taker
}

const unreached = math.MaxInt32

// last and next return the marginals of a member's last and next partition.
func (m *member) last() float64 { return marginal(m.load, m.capacity) }
func (m *member) next() float64 { return marginal(m.load+1, m.capacity) }

// even transfers extras until the totals are most even, with the fewest moves.
// It returns the stage at which the budget ran out, or balance.Complete.
//
// This is the method of successive shortest paths. Each round measures the
// distances from the most loaded members, and then uses many shortest paths.
func (s *solver) even() balance.Stage {
	for {
		// A transfer saves at most top and costs at least bottom. If they are
		// equal, it cannot improve the balance, but may still save a move.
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
		if improved {
			continue
		}

		// Nothing that the most loaded members can reach helps them. Set that
		// part of the graph aside, and go on with the next most loaded.
		for m := range s.members {
			if s.members[m].distance != unreached {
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
		member := &s.members[k]
		if !include(member) {
			continue
		}
		bottom = min(bottom, member.next())
		if len(member.extras) > 0 {
			top = max(top, member.last())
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
		member := &s.members[k]
		member.node = node{distance: unreached}
		if !member.done && member.last() == top {
			members = member.relax(0, int32(k), members)
		}
	}
	s.left -= int64(len(s.pools) + len(s.members))

	// The graph is bipartite, so the two queues take turns. No cycle is
	// negative, since it would save moves without changing any total.
	for len(members) > 0 {
		pools = s.relaxPools(members, pools[:0])
		members = s.relaxMembers(pools, members[:0])
	}
}

// relax lowers a node's distance if the given one is shorter. It then adds the
// node's number to the queue, unless it is there already.
func (n *node) relax(distance, number int32, queue []int32) []int32 {
	if distance >= n.distance {
		return queue
	}
	n.distance = distance
	if !n.queued {
		n.queued = true
		queue = append(queue, number)
	}
	return queue
}

// relaxPools follows the arcs that leave the members, and queues the pools
// whose distances fall. Giving up an extra adds the move that it saved.
func (s *solver) relaxPools(members, queue []int32) []int32 {
	for _, k := range members {
		member := &s.members[k]
		member.queued = false
		for _, extra := range member.extras {
			pool := &s.pools[extra.pool]
			queue = pool.relax(member.distance+pool.flags[extra.position].saving(), extra.pool, queue)
		}
		s.left -= int64(len(member.extras))
	}
	return queue
}

// relaxMembers follows the arcs that leave the pools, and queues the members
// whose distances fall. Taking an extra may save a move.
func (s *solver) relaxMembers(pools, queue []int32) []int32 {
	for _, number := range pools {
		pool := &s.pools[number]
		pool.queued = false
		for k, flags := range pool.flags {
			if member := &s.members[pool.tied[k]]; !flags.holds && !member.done {
				queue = member.relax(pool.distance-flags.saving(), pool.tied[k], queue)
			}
		}
		s.left -= int64(len(pool.flags))
	}
	return queue
}

// improve makes transfers among the reached members, and reports whether any
// was worth making.
func (s *solver) improve() bool {
	top, bottom := s.extremes(func(m *member) bool { return m.distance != unreached })

	// If the totals are even, a transfer between equal marginals keeps them so.
	// It saves moves if its path has a negative length.
	if bottom >= top {
		return s.transfer(
			func(m *member) bool { return m.last() == top && m.distance == 0 },
			func(m *member) bool { return m.next() == top && m.distance < 0 },
		)
	}

	// Every transfer from the level or above to below it improves the balance.
	// Any level in (bottom, top] has givers and takers. The mean is where the
	// members would meet, so it lets one round make many transfers.
	level := min(top, max(s.meanMarginal(), math.Nextafter(bottom, top)))
	return s.transfer(
		func(m *member) bool { return m.last() >= level },
		func(m *member) bool { return m.next() < level },
	)
}

// meanMarginal returns the marginal that the reached members would share if
// their load were divisible. The derivative of load²/capacity gives the 2.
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
	// A search without a taker would visit the whole graph in vain. No member
	// becomes a taker meanwhile, so one pass over the members finds them all.
	taker := 0
	hasTaker := func() bool {
		for taker < len(s.members) && (s.members[taker].distance == unreached || !takes(&s.members[taker])) {
			taker++
		}
		return taker < len(s.members)
	}

	// Direct transfers come first. They usually suffice, whereas a search through
	// relays can visit the whole graph before it tries the giver's next extra.
	for _, relays := range []bool{false, true} {
		s.relays = relays
		for k := range s.members {
			giver := &s.members[k]
			for giver.distance != unreached && gives(giver) && hasTaker() {
				gave := s.giveUp(giver, takes)
				if !gave {
					break
				}
				found = true
			}
			if !relays {
				giver.arc = 0
			}
		}
	}
	return found
}

// giveUp passes one of the giver's extras on, so that a taker gains one, and
// reports whether it could. With receiver, it forms a depth-first search that
// resumes at each node's current arc, as in Dinic's algorithm.
func (s *solver) giveUp(giver *member, takes func(*member) bool) bool {
	giver.onPath = true
	defer func() { giver.onPath = false }()

	for ; giver.arc < len(giver.extras); giver.arc++ {
		s.left--
		held := giver.extras[giver.arc]
		pool := &s.pools[held.pool]

		// An arc is on a shortest path if its length matches the distances.
		// Such arcs can form cycles of length 0, which onPath keeps out.
		if pool.onPath || pool.distance != giver.distance+pool.flags[held.position].saving() {
			continue
		}

		// A free pool was dealt evenly, so other pools get the first chance.
		if pool.Free && !s.relays {
			continue
		}

		// On success the arc stays, as withdraw puts another extra in its
		// place.
		position, found := s.receiver(pool, takes)
		if found {
			s.withdraw(giver, giver.arc)
			s.grant(extra{held.pool, int32(position)})
			return true
		}
	}
	return false
}

// receiver finds a tied member for one of a pool's extras: a taker, or else a
// member that has just given up another extra for it.
func (s *solver) receiver(pool *pool, takes func(*member) bool) (position int, found bool) {
	pool.onPath = true
	defer func() { pool.onPath = false }()

	// Look for a taker first, which ends the path here.
	for ; pool.taker < len(pool.tied); pool.taker++ {
		s.left--
		if m := s.successor(pool, pool.taker); m != nil && takes(m) {
			return pool.taker, true
		}
	}

	for ; s.relays && pool.arc < len(pool.tied); pool.arc++ {
		s.left--
		relay := s.successor(pool, pool.arc)
		if relay == nil {
			continue
		}
		found = s.giveUp(relay, takes)
		if found {
			return pool.arc, true
		}
	}
	return 0, false
}

// successor returns a pool's tied member if a shortest path can go on to it.
func (s *solver) successor(pool *pool, position int) *member {
	member := &s.members[pool.tied[position]]
	flags := pool.flags[position]
	if flags.holds || member.onPath || member.distance != pool.distance-flags.saving() {
		return nil
	}
	return member
}
