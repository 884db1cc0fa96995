package balance

import "slices"

// polishWork is the work budget of a polisher. Polishing often makes the
// slower, exact optimization unnecessary.
const polishWork = 300_000

// maxPolishCounts limits the size of polisher.count, which has an entry for
// every combination of topic and member.
const maxPolishCounts = 1 << 16

// A polisher improves rack locality and topic spread with transfers and swaps
// between two members. Loads stay within their bounds, and no moves are added.
// The result is often provably optimal, so that the slower exact optimization
// can be skipped. That saves up to two thirds of the time for a new group with
// racks. It also lets some groups reach an optimum for which [refineWork] alone
// is too little.
type polisher struct {
	*division
	bounds *limits
	budget *meter
	count  []int32   // number of partitions that each member holds of each topic
	topic  []int32   // per partition, its topic
	lists  [][]int32 // partitions of each member
	done   []bool    // per topic, true if none of its partitions needs improvement
}

// missCost is the cost of assigning a partition outside its racks. It outweighs
// any change in topic spread.
const missCost = int64(1) << 32

// worthPolishing reports whether enough partitions changed owner to make the
// exact optimization of racks slow.
func (s *placement) worthPolishing(result *Result) bool {
	if !s.racks {
		return false
	}

	// Estimate the arcs as the changed partitions times the average number of
	// subscribers per topic.
	changed := result.Placed + result.Voluntary
	return changed*int64(s.subscriptions()) > int64(refineArcs)*int64(len(s.problem.Partitions))
}

// polish applies improving steps until none is left or its budget runs out. It
// reports whether it ran at all. It skips subproblems whose topics have
// different eligible members, because improvements there usually involve more
// than two members.
func (d *division) polish(bounds *limits, work *meter) (begun bool) {
	topics, members := len(d.problem.Partitions), d.problem.Members
	var todo []int32
	for t := range int32(topics) {
		if d.isOpen(t) && !d.isMixed(t) {
			todo = append(todo, t)
		}
	}
	if len(todo) == 0 || topics*members > maxPolishCounts {
		return false
	}

	allowed := min(work.left, polishWork)
	search := &polisher{division: d, bounds: bounds, budget: &meter{left: allowed}}
	search.index()

	// A swap also changes a second topic, so repeat until nothing changes.
	for again := true; again && !search.budget.empty(); {
		again = false
		for _, t := range todo {
			if !search.done[t] && search.polishTopic(t) {
				again = true
			}
		}
	}

	work.spend(int(allowed - search.budget.left))
	return true
}

// index builds the polisher's tables from the current assignment.
func (p *polisher) index() {
	mem := p.problem.memory
	topics, members := len(p.problem.Partitions), p.problem.Members
	p.done = mem.bools.take(topics)
	p.count = mem.int32s(topics * members)
	p.topic = mem.int32s(len(p.owner))

	// The lists share one array. Their capacities keep a list that grows from
	// overwriting the next.
	p.lists = make([][]int32, members)
	unused := mem.int32s(len(p.owner))
	for m, load := range p.loads {
		p.lists[m] = unused[:0:load]
		unused = unused[load:]
	}

	for topic := range topics {
		for i := p.bases[topic]; i < p.bases[topic+1]; i++ {
			p.topic[i] = int32(topic)
			if m := p.owner[i]; m >= 0 {
				p.count[topic*members+int(m)]++
				p.lists[m] = append(p.lists[m], i)
			}
		}
	}
	p.budget.spend(topics*members/4 + 4*len(p.owner))
}

// polishTopic passes a topic's partitions to other members, to put them in
// their racks and spread them evenly. It reports whether any moved.
func (p *polisher) polishTopic(topic int32) (changed bool) {
	// The takers are the members that may get the topic. A partition is settled
	// if its member is in its racks, and holds at most one more of the topic
	// than the taker with the fewest.
	takers := p.takers[topic]
	least := p.fewest(topic, takers)

	// An unsettled partition keeps the topic open for later passes. If it cannot
	// move now, it may after other topics have changed.
	p.done[topic] = true
	for partition := p.bases[topic]; partition < p.bases[topic+1] && !p.budget.empty(); partition++ {
		// Taking a partition from its owner would add a move. Repeat, because
		// improve takes the first better member, and not the best.
		for !p.kept(partition) && !p.settled(partition, least) {
			p.done[topic] = false
			if !p.improve(partition, takers) {
				break
			}
			changed = true
			least = p.fewest(topic, takers)
		}
	}
	return changed
}

// kept reports whether partition i is still with its owner.
func (p *polisher) kept(i int32) bool {
	return p.problem.Owner != nil && p.problem.Owner[i] == p.owner[i]
}

// fewest returns the smallest number of topic t's partitions that any of the
// given members holds.
func (p *polisher) fewest(t int32, takers []int32) int32 {
	p.budget.spend(len(takers) / 2)
	least := *p.at(t, takers[0])
	for _, m := range takers {
		least = min(least, *p.at(t, m))
	}
	return least
}

// settled reports whether partition i needs no improvement. Its member must be
// in a suitable rack, and hold at most least+1 partitions of the topic.
func (p *polisher) settled(i, least int32) bool {
	m := p.owner[i]
	return *p.at(p.topic[i], m) <= least+1 && !p.misses(i, m)
}

// at returns a pointer to the number of topic t's partitions that member m
// holds.
func (p *polisher) at(t, m int32) *int32 { return &p.count[int(t)*p.problem.Members+int(m)] }

// gain returns the cost saved by moving a partition between two members.
func (p *polisher) gain(partition, from, to int32) int64 {
	// If the members hold a and b of the topic, the sum of the squares falls by
	// a² - (a-1)² + b² - (b+1)², which is 2(a-b-1).
	topic := p.topic[partition]
	return 2*int64(*p.at(topic, from)-*p.at(topic, to)-1) + p.racksGain(partition, from, to)
}

// racksGain returns the part of gain that is due to rack misses.
func (p *polisher) racksGain(partition, from, to int32) (gain int64) {
	if p.misses(partition, from) {
		gain += missCost
	}
	if p.misses(partition, to) {
		gain -= missCost
	}
	return gain
}

// improve tries to transfer or swap a partition to a member where it costs
// less.
func (p *polisher) improve(partition int32, takers []int32) bool {
	from := p.owner[partition]
	p.budget.spend(2 * len(takers))
	for _, to := range takers {
		if to == from || p.bounds.block != nil && p.bounds.block[to] != p.bounds.block[from] {
			continue
		}
		gain := p.gain(partition, from, to)
		if gain <= 0 {
			continue
		}

		// If the bounds do not let both loads change, a partition must come
		// back.
		if p.loads[from] > p.bounds.low[from] && p.loads[to] < p.bounds.high[to] {
			p.pass(partition, to)
			p.loads[from]--
			p.loads[to]++
			return true
		}
		if p.swap(partition, to, gain) {
			return true
		}
		if p.budget.empty() {
			return false
		}
	}
	return false
}

// swap trades a partition for one of the other member's partitions, if that
// lowers the cost. The gain argument is what handing over the partition alone
// would save.
func (p *polisher) swap(partition, other int32, gain int64) bool {
	holder := p.owner[partition]
	topic := p.topic[partition]

	// Returning the partition to its previous owner saves a move. The other
	// half of the swap must add a move in just that case, so that the number of
	// moves stays the same.
	returning := p.problem.Owner != nil && p.problem.Owner[partition] == other
	p.budget.spend(8 * len(p.lists[other]))
	for _, candidate := range p.lists[other] {
		if returning != p.kept(candidate) {
			continue
		}

		sum := gain
		if otherTopic := p.topic[candidate]; otherTopic != topic {
			sum += p.gain(candidate, other, holder)
			if sum <= 0 || p.problem.Start != nil && !p.subscribes(otherTopic, holder) {
				continue
			}
		} else {
			// A swap within a topic does not change its spread.
			sum = p.racksGain(partition, holder, other) + p.racksGain(candidate, other, holder)
			if sum <= 0 {
				continue
			}
		}

		p.pass(partition, other)
		p.pass(candidate, holder)
		return true
	}
	return false
}

// pass gives a partition to a member. The caller must update the loads.
func (p *polisher) pass(partition, to int32) {
	from := p.owner[partition]
	topic := p.topic[partition]
	*p.at(topic, from)--
	*p.at(topic, to)++
	p.owner[partition] = to
	p.done[topic] = false

	// The last partition in the giver's list fills the gap.
	list := p.lists[from]
	list[slices.Index(list, partition)] = list[len(list)-1]
	p.lists[from] = list[:len(list)-1]
	p.lists[to] = append(p.lists[to], partition)
}
