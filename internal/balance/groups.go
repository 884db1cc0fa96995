package balance

import (
	"slices"
)

// ungrouped disables grouping, so that a test can compare the results.
var ungrouped bool

// A grouping shrinks the [exchange] flow network when the problem has no
// previous owners, racks or hosts. Topics with the same partition count and
// eligible members are then interchangeable. So are members with the same
// topics and load limits. Each such group becomes one node. Any flow between
// groups can be split evenly inside the groups, which spreads each topic
// optimally. That saves up to two thirds of the time for a new group with
// nested subscriptions.
type grouping struct {
	*placement
	bounds  *limits
	topics  [][]int32
	members [][]int32
	groupOf []int32 // group of each member
	takers  [][]int32
	x       *exchange
}

// grouped refines the assignment on a smaller network that merges
// interchangeable topics and members. It returns false, and changes nothing, if
// they cannot be merged.
func (s *placement) grouped(o Options, work *meter, bounds *limits, r *Result) (done bool) {
	p := s.problem
	if ungrouped || s.racks || p.Host != nil || o.Tolerance > 0 || p.Start == nil || s.voluntary > 0 || !s.fresh() {
		return false
	}
	g := &grouping{placement: s, bounds: bounds}
	g.group()
	g.build()
	share := &meter{left: work.left}
	if o.Budget >= 0 {
		share.left = min(share.left, refineWork)
	}
	allowed := share.left
	r.Proven = g.x.optimize(share)
	work.spend(int(allowed - share.left))
	if work.empty() {
		r.Stopped = Spread
	}
	g.divideUp(r)
	return true
}

// fresh reports whether no partition has a previous owner.
func (s *placement) fresh() bool {
	for _, o := range s.problem.Owner {
		if o >= 0 {
			return false
		}
	}
	return true
}

// group groups the members and then the topics, in order of first appearance.
func (g *grouping) group() {
	p := g.problem
	reads := g.topicsOfMembers()
	place := make(map[string]int32)
	g.groupOf = p.memory.int32s(p.Members)
	for m, key := range reads {
		key = append32(append32(key, g.bounds.low[m]), g.bounds.high[m])
		if g.bounds.block != nil {
			key = append32(key, g.bounds.block[m])
		}
		at, known := place[string(key)]
		if !known {
			at = int32(len(g.members))
			place[string(key)] = at
			g.members = append(g.members, nil)
		}
		g.members[at] = append(g.members[at], int32(m))
		g.groupOf[m] = at
	}
	clear(place)
	var takers []int32
	var key []byte
	for t, n := range p.Partitions {
		if n == 0 || g.owner[g.bases[t]] < 0 {
			continue
		}
		takers = g.takersOf(takers[:0], int32(t))
		key = append32(key[:0], n)
		for _, group := range takers {
			key = append32(key, group)
		}
		at, known := place[string(key)]
		if !known {
			at = int32(len(g.topics))
			place[string(key)] = at
			g.topics, g.takers = append(g.topics, nil), append(g.takers, slices.Clone(takers))
		}
		g.topics[at] = append(g.topics[at], int32(t))
	}
}

// topicsOfMembers encodes each member's non-empty topics as a map key. Each key
// has spare capacity for three more numbers.
func (g *grouping) topicsOfMembers() [][]byte {
	p := g.problem
	counts := p.memory.int32s(p.Members)
	tally(counts, p.Subscribers[p.Start[0]:p.Start[len(p.Partitions)]])
	keys, room := make([][]byte, p.Members), make([]byte, 4*(len(p.Subscribers)+3*p.Members))
	for m, n := range counts {
		keys[m], room = room[:0:4*(n+3)], room[4*(n+3):]
	}
	for t, n := range p.Partitions {
		if n > 0 {
			for _, m := range p.subscribers(int32(t), nil) {
				keys[m] = append32(keys[m], int32(t))
			}
		}
	}
	return keys
}

// takersOf lists the member groups that may get partitions of topic t, in
// ascending order.
func (g *grouping) takersOf(list []int32, t int32) []int32 {
	block := g.bounds.block
	for _, m := range g.problem.subscribers(t, nil) {
		if group := g.groupOf[m]; g.members[group][0] == m && (block == nil || block[m] == block[g.owner[g.bases[t]]]) {
			list = append(list, group)
		}
	}
	return list
}

func append32(key []byte, n int32) []byte {
	return append(key, byte(n), byte(n>>8), byte(n>>16), byte(n>>24))
}

// build builds a flow network with one node for each group of interchangeable
// topics or members. Its flow matches the current assignment.
func (g *grouping) build() {
	p := g.problem
	lots, groups := len(g.topics), len(g.members)
	x := &exchange{memory: p.memory, sink: int32(lots + groups), nodes: lots + groups + 1}
	x.lots = p.memory.lots.take(lots)
	x.sizes = p.Partitions
	x.tied = true
	lanes := 0
	for _, takers := range g.takers {
		lanes += len(takers)
	}
	x.arcs = p.memory.arcs.take(lanes + groups)[:0]
	have, load := p.memory.int32s(groups), p.memory.int32s(groups)
	for i, topics := range g.topics {
		l := &x.lots[i]
		l.topic, l.lanes = topics[0], p.memory.lanes.take(len(g.takers[i]))[:0]
		for _, t := range topics {
			for _, m := range g.owner[g.bases[t]:g.bases[t+1]] {
				have[g.groupOf[m]]++
			}
		}
		units := p.Partitions[l.topic] * int32(len(topics))
		for _, group := range g.takers[i] {
			l.lanes = append(l.lanes, lane{group, int32(len(x.arcs))})
			l.takers += int32(len(g.members[group]))
			x.arcs = append(x.arcs, arc{from: int32(i), to: int32(lots) + group, flow: have[group], high: units,
				square: 1, parts: int32(len(topics) * len(g.members[group]))})
			load[group] += have[group]
			have[group] = 0
		}
	}
	x.loads = int32(len(x.arcs))
	for group, members := range g.members {
		n := int32(len(members))
		x.arcs = append(x.arcs, arc{from: int32(lots + group), to: x.sink, flow: load[group], low: n * g.bounds.low[members[0]], high: n * g.bounds.high[members[0]]})
	}
	g.x = x
}

// divideUp assigns each partition to a member, according to the flows from
// topic groups to member groups. It splits each flow round-robin over the
// topics, and then over the members. Within a group, both loads and per-topic
// counts differ by at most one.
func (g *grouping) divideUp(r *Result) {
	next := g.problem.memory.int32s(len(g.members))
	clear(r.Loads)
	for i, topics := range g.topics {
		k := int32(len(topics))
		for j, t := range topics {
			at, before := g.bases[t], int32(0)
			// turn returns how many of the group's first n partitions belong to
			// this topic.
			turn := func(n int32) int32 { return (n + k - 1 - int32(j)) / k }
			for _, lane := range g.x.lots[i].lanes {
				after := before + g.x.arcs[lane.arc].flow
				members := g.members[lane.member]
				units := turn(after) - turn(before)
				before = after
				if units > 0 {
					next[lane.member] = shareOut(g.owner[at:at+units], members, next[lane.member], r.Loads)
					at += units
				}
			}
		}
	}
}

// shareOut splits partitions evenly over members. The remainder goes
// round-robin from members[first]. It returns the index at which to continue.
func shareOut(owner, members []int32, first int32, loads []int32) (next int32) {
	size := int32(len(members))
	each, rest := int32(len(owner))/size, int32(len(owner))%size
	for i, m := range members {
		n := each
		if turn := int32(i) - first; turn >= 0 && turn < rest || turn+size < rest {
			n++
		}
		fill(owner[:n], m)
		owner = owner[n:]
		loads[m] += n
	}
	return (first + rest) % size
}
