package balance

// polishWork is the work budget of a polisher. Polishing often makes the
// slower, exact optimization unnecessary.
const polishWork = 300_000

// A polisher improves rack locality and topic spread with transfers and swaps
// between two members. Loads stay within their bounds, and no moves are added.
// The result is often provably optimal, so that the slower exact optimization
// can be skipped. That saves up to two thirds of the time for a new group with
// racks. It also lets some groups reach an optimum for which [refineWork] alone
// is too little.
type polisher struct {
	*division
	bounds *limits
	share  *meter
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
func (s *placement) worthPolishing(r *Result) bool {
	return s.racks && (r.Placed+r.Voluntary)*int64(s.subscriptions()) > int64(refineArcs)*int64(len(s.problem.Partitions))
}

// polish applies improving steps until none is left or its budget runs out. It
// reports whether it ran at all. It skips subproblems whose topics have
// different eligible members, because improvements there usually involve more
// than two members.
func (s *division) polish(bounds *limits, work *meter) (begun bool) {
	topics, members := len(s.problem.Partitions), s.problem.Members
	var todo []int32
	for t := range int32(topics) {
		if s.isOpen(t) && !s.isMixed(t) {
			todo = append(todo, t)
		}
	}
	if len(todo) == 0 || topics*members > 1<<16 {
		return false
	}
	p := &polisher{division: s, bounds: bounds, share: &meter{left: min(work.left, polishWork)}, done: s.problem.memory.bools.take(topics)}
	allowed := p.share.left
	p.count = s.problem.memory.int32s(topics * members)
	p.topic = s.problem.memory.int32s(len(s.owner))
	p.lists = make([][]int32, members)
	all := s.problem.memory.int32s(len(s.owner))
	for m, load := range s.loads {
		p.lists[m], all = all[:0:load], all[load:]
	}
	for t := range topics {
		for i := s.bases[t]; i < s.bases[t+1]; i++ {
			p.topic[i] = int32(t)
			if m := s.owner[i]; m >= 0 {
				p.count[t*members+int(m)]++
				p.lists[m] = append(p.lists[m], i)
			}
		}
	}
	p.share.spend(topics*members/4 + 4*len(s.owner))
	for again := true; again && !p.share.empty(); {
		again = false
		for _, t := range todo {
			again = !p.done[t] && p.polishTopic(t) || again
		}
	}
	work.spend(int(allowed - p.share.left))
	return true
}

// polishTopic improves the partitions of topic t and reports whether any moved.
func (p *polisher) polishTopic(t int32) (some bool) {
	takers := p.takers[t]
	least := p.fewest(t, takers)
	p.done[t] = true
	for i := p.bases[t]; i < p.bases[t+1] && !p.share.empty(); i++ {
		for !p.kept(i) && !p.settled(i, least) {
			p.done[t] = false
			if !p.improve(i, takers) {
				break
			}
			some, least = true, p.fewest(t, takers)
		}
	}
	return some
}

// kept reports whether partition i is still with its owner.
func (p *polisher) kept(i int32) bool {
	return p.problem.Owner != nil && p.problem.Owner[i] == p.owner[i]
}

// fewest returns the smallest number of topic t's partitions that any of the
// given members holds.
func (p *polisher) fewest(t int32, takers []int32) int32 {
	p.share.spend(len(takers) / 2)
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

// gain returns the cost saved by moving partition i between two members.
func (p *polisher) gain(i, from, to int32) int64 {
	t := p.topic[i]
	return 2*int64(*p.at(t, from)-*p.at(t, to)-1) + p.racksGain(i, from, to)
}

func (p *polisher) racksGain(i, from, to int32) (gain int64) {
	if p.misses(i, from) {
		gain += missCost
	}
	if p.misses(i, to) {
		gain -= missCost
	}
	return gain
}

// improve tries to transfer or swap partition i to a member where it costs
// less.
func (p *polisher) improve(i int32, takers []int32) bool {
	from := p.owner[i]
	p.share.spend(2 * len(takers))
	for _, to := range takers {
		if to == from || p.bounds.block != nil && p.bounds.block[to] != p.bounds.block[from] {
			continue
		}
		gain := p.gain(i, from, to)
		if gain <= 0 {
			continue
		}
		if p.loads[from] > p.bounds.low[from] && p.loads[to] < p.bounds.high[to] {
			p.pass(i, to)
			p.loads[from]--
			p.loads[to]++
			return true
		}
		if p.swap(i, to, gain) {
			return true
		}
		if p.share.empty() {
			return false
		}
	}
	return false
}

// swap trades partition i for one of the other member's partitions, if that
// lowers the cost.
func (p *polisher) swap(i, other int32, gain int64) bool {
	mine, t := p.owner[i], p.topic[i]
	// Returning i to its previous owner saves a move, so the other half of the
	// swap may add a move.
	back := p.problem.Owner != nil && p.problem.Owner[i] == other
	p.share.spend(8 * len(p.lists[other]))
	for _, j := range p.lists[other] {
		if back != p.kept(j) {
			continue
		}
		sum := gain
		if u := p.topic[j]; u != t {
			sum += p.gain(j, other, mine)
			if sum <= 0 || p.problem.Start != nil && !p.subscribes(u, mine) {
				continue
			}
		} else {
			sum = p.racksGain(i, mine, other) + p.racksGain(j, other, mine)
			if sum <= 0 {
				continue
			}
		}
		p.pass(i, other)
		p.pass(j, mine)
		return true
	}
	return false
}

// pass gives the partition at i to a member.
func (p *polisher) pass(i, to int32) {
	from, t := p.owner[i], p.topic[i]
	*p.at(t, from)--
	*p.at(t, to)++
	p.owner[i], p.done[t] = to, false
	list := p.lists[from]
	for k, j := range list {
		if j == i {
			list[k] = list[len(list)-1]
			p.lists[from] = list[:len(list)-1]
			break
		}
	}
	p.lists[to] = append(p.lists[to], i)
}
