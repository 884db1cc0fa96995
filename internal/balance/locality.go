package balance

import (
	"cmp"
	"math"
	"slices"
)

// A locality is the flow network that gives rack locality priority over
// avoiding moves. Each partition is a node that sends one unit of flow. The
// flow goes to the previous owner, to the member that Solve chose, or through a
// hub node. A hub stands for the subscribers of one topic class in one rack.
// Hubs keep the network's size linear in partitions plus subscriptions. Members
// are the first nodes, and their arcs to the sink enforce their load bounds.
type locality struct {
	exchange
	arcCosts []arcCost // cost of each arc
	node     []int32   // node of each partition; 0 if the partition has no subscriber
}

// An arcCost is the cost of one unit of flow on an arc, for each objective. The
// changes field counts differences from the assignment so far. Minimizing those
// differences keeps topics evenly spread.
type arcCost struct{ misses, moves, changes int64 }

// localize minimizes the partitions that are assigned outside their racks. It
// starts from a balanced assignment with the fewest moves. If the budget runs
// out, the assignment is left unchanged.
func (s *placement) localize(limit int32, work *meter, bounds *limits, r *Result) {
	if !s.anyMiss() {
		return
	}
	if limit > 0 && r.Placed > 0 {
		limit = -1
	}
	l := s.newLocality(bounds)
	second := int64(len(s.owner) + 1) // this weight exceeds the cost of reassigning every partition
	first := second * second
	var start []arc
	solved := true
	if limit != 0 { // start from the best flow that adds no move
		solved = l.minimize(arcCost{misses: second, moves: first, changes: 1}, work)
		start = slices.Clone(l.arcs)
	}
	if solved && limit >= 0 {
		solved = l.minimize(arcCost{misses: first, moves: second, changes: 1}, work)
	}
	if !solved {
		r.Stopped = Racks
		return
	}
	if limit > 0 {
		l.ration(start, int64(limit))
	}
	s.relocate(l, r)
}

func (s *placement) anyMiss() bool {
	for i, m := range s.owner {
		if m >= 0 && s.misses(int32(i), m) {
			return true
		}
	}
	return false
}

// newLocality builds the network, with the flow of the current assignment.
func (s *placement) newLocality(bounds *limits) *locality {
	p := s.problem
	l := &locality{node: p.memory.int32s(len(s.owner))}
	l.memory = p.memory
	l.sink = int32(p.Members)
	l.nodes = p.Members + 1
	for m, load := range s.loads {
		l.add(arc{from: int32(m), to: l.sink, flow: load, low: bounds.low[m], high: bounds.high[m]}, arcCost{})
	}
	k, all := newClasses(p), everyone(p)
	for c := range int32(k.count) {
		topics := k.of(c)
		holder := s.owner[s.bases[topics[0]]]
		inBlock := func(m int32) bool { return bounds.block == nil || bounds.block[m] == bounds.block[holder] }
		// Members without a rack share the node hubs[-1].
		anywhere, hubs := l.newNode(), map[int32]int32{}
		for _, m := range p.subscribers(topics[0], all) {
			if !inBlock(m) {
				continue
			}
			rack := max(p.MemberRack[m], -1)
			if hubs[rack] == 0 {
				hubs[rack] = l.newNode()
				l.add(arc{from: anywhere, to: hubs[rack], high: math.MaxInt32}, arcCost{})
			}
			l.add(arc{from: hubs[rack], to: m, high: math.MaxInt32}, arcCost{})
		}
		for _, t := range topics {
			for i := s.bases[t]; i < s.bases[t+1]; i++ {
				keeper := int32(None)
				if s.moved(t, i, None) == 1 && inBlock(p.Owner[i]) {
					keeper = p.Owner[i]
				}
				s.addPartition(l, i, keeper, anywhere, hubs)
			}
		}
	}
	return l
}

// addPartition adds the node of partition i and its arcs. The keeper argument
// is the previous owner, or None if no balanced assignment lets that owner keep
// the partition.
func (s *placement) addPartition(l *locality, i, keeper, anywhere int32, hubs map[int32]int32) {
	p := s.problem
	l.node[i] = l.newNode()
	offer := func(to, flow int32, misses bool) {
		t := arcCost{changes: int64(1 - flow)}
		if misses {
			t.misses = 1
		}
		if keeper != None && to != keeper {
			t.moves = 1
		}
		l.add(arc{from: l.node[i], to: to, flow: flow, high: 1}, t)
	}
	offer(s.owner[i], 1, s.misses(i, s.owner[i]))
	if keeper != None && keeper != s.owner[i] {
		offer(keeper, 0, s.misses(i, keeper))
	}
	racks := slices.Clone(p.PartitionRacks[p.RackStart[i]:p.RackStart[i+1]])
	slices.Sort(racks) // the order of replicas must not matter
	offer(anywhere, 0, len(racks) > 0)
	for _, rack := range racks {
		if hub := hubs[rack]; hub != 0 {
			offer(hub, 0, false)
		}
	}
	if hub := hubs[-1]; hub != 0 {
		offer(hub, 0, false)
	}
}

func (l *locality) newNode() int32 {
	l.nodes++
	return int32(l.nodes - 1)
}

func (l *locality) add(a arc, t arcCost) {
	l.arcs, l.arcCosts = append(l.arcs, a), append(l.arcCosts, t)
}

// minimize finds the cheapest flow, weighting each objective by its field in
// price. It returns false if the budget runs out.
func (l *locality) minimize(price arcCost, work *meter) bool {
	for i, t := range l.arcCosts {
		l.arcs[i].linear = t.misses*price.misses + t.moves*price.moves + t.changes*price.changes
	}
	l.prepare()
	return l.route(work, math.MaxInt)
}

// relocate follows the flow from each partition to its new owner. A node that
// leads to several members picks them round-robin, which spreads each topic
// evenly.
func (s *placement) relocate(l *locality, r *Result) {
	out := make([][]*arc, l.nodes)
	for i := range l.arcs {
		if a := &l.arcs[i]; a.flow > 0 {
			out[a.from] = append(out[a.from], a)
		}
	}
	for t := range int32(len(s.problem.Partitions)) {
		for i := s.bases[t]; i < s.bases[t+1] && l.node[i] != 0; i++ {
			v := l.node[i]
			for v > l.sink {
				a := out[v][0]
				out[v] = out[v][1:]
				a.flow--
				if a.flow > 0 {
					out[v] = append(out[v], a)
				}
				v = a.to
			}
			extra := s.moved(t, i, v) - s.moved(t, i, s.owner[i])
			r.Voluntary += extra
			if extra > 0 {
				r.Localized = append(r.Localized, i)
			}
			r.Loads[s.owner[i]]--
			r.Loads[v]++
			s.owner[i] = v
		}
	}
	r.Proven = false
}

// A rotation is a cycle of residual arcs that carries one unit of flow.
type rotation struct {
	arcCost
	sides []int32
}

// ration limits the moves that rack locality adds. It restores the starting
// flow, and then reapplies improving cycles as long as their moves fit the
// limit. It prefers the cycles that make the most partitions rack-local per
// move.
func (l *locality) ration(start []arc, limit int64) {
	rotations := slices.DeleteFunc(l.unwind(start), func(r rotation) bool { return r.misses >= 0 })
	slices.SortStableFunc(rotations, func(a, b rotation) int { return cmp.Compare(a.misses*b.moves, b.misses*a.moves) })
	for _, r := range rotations {
		if r.moves <= limit {
			limit -= r.moves
			for _, side := range r.sides {
				l.arcs[side>>1].flow += direction(side)
			}
		}
	}
}

// unwind restores the starting flow, and returns the undone changes as cycles.
// Applying any subset of the cycles keeps the balance. Each cycle visits a
// rack's node at most once, so the cycles are short.
func (l *locality) unwind(start []arc) (rotations []rotation) {
	out := make([][]int32, l.nodes) // per node, an outgoing residual arc for each unit of changed flow
	for i := range l.arcs {
		side := int32(2 * i)
		if l.arcs[i].flow < start[i].flow {
			side++
		}
		for ; l.arcs[i].flow != start[i].flow; l.arcs[i].flow -= direction(side) {
			out[l.tails[side]] = append(out[l.tails[side]], side)
		}
	}
	var path []int32
	place := make([]int, l.nodes) // per node, 1 + the position of its outgoing arc in path
	for v := range int32(l.nodes) {
		for len(out[v]) > 0 {
			side := out[v][0]
			out[v], path = out[v][1:], append(path, side)
			place[v] = len(path)
			v = l.tails[side^1]
			if place[v] == 0 {
				continue
			}
			r := rotation{sides: slices.Clone(path[place[v]-1:])}
			path = path[:place[v]-1]
			for _, side := range r.sides {
				place[l.tails[side]] = 0
				r.misses += int64(direction(side)) * l.arcCosts[side>>1].misses
				r.moves += int64(direction(side)) * l.arcCosts[side>>1].moves
			}
			rotations = append(rotations, r)
		}
	}
	return rotations
}

// direction returns 1 for a forward residual arc, and -1 for a reverse arc.
func direction(side int32) int32 { return 1 - 2*(side&1) }
