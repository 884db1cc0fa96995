package balance

// polishWork is how much polishing may cost. It takes the place of exact work that costs more.
const polishWork = 300_000

// A polisher improves racks and spread by steps that two members can take by themselves: one passes a partition on to the other, or they swap two.
// Loads stay within their bounds and nothing more moves. Mostly that leaves nothing for the exact work, which looks at the whole group.
type polisher struct {
	*division
	bounds *limits
	share  *meter
	count  []int32   // per topic and member
	topic  []int32   // of each partition
	lists  [][]int32 // per member
	done   []bool    // of a topic: all its partitions are settled
}

// missed is what a partition in the wrong rack costs, more than any spread.
const missed = int64(1) << 32

// worthPolishing tells whether so many partitions have found a new place that exact work on racks would be long.
func (s *placement) worthPolishing(r *Result) bool {
	return s.racks && (r.Placed+r.Voluntary)*int64(s.subscriptions()) > int64(refineArcs)*int64(len(s.problem.Partitions))
}

// polish takes steps until there are none that help, or the work is used up, and tells whether it has begun. Mixed parts it leaves alone: there it costs
// more than it saves, as what helps are longer ways.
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
	p.count, p.topic, p.lists = s.problem.memory.int32s(topics*members), s.problem.memory.int32s(len(s.owner)), make([][]int32, members)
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

// polishTopic takes the steps that help partitions of one topic, and tells whether there were any.
func (p *polisher) polishTopic(t int32) (some bool) {
	takers := p.takers[t]
	least := p.fewest(t, takers)
	p.done[t] = true
	for i := p.bases[t]; i < p.bases[t+1] && !p.share.empty(); i++ {
		for !p.kept(i) && !p.settled(i, least) {
			if p.done[t] = false; !p.improve(i, takers) {
				break
			}
			some, least = true, p.fewest(t, takers)
		}
	}
	return some
}

// kept tells whether the partition at i is its owner's still.
func (p *polisher) kept(i int32) bool {
	return p.problem.Owner != nil && p.problem.Owner[i] == p.owner[i]
}

// fewest is the fewest partitions that one of the takers has of a topic.
func (p *polisher) fewest(t int32, takers []int32) int32 {
	p.share.spend(len(takers) / 2)
	least := *p.at(t, takers[0])
	for _, m := range takers {
		least = min(least, *p.at(t, m))
	}
	return least
}

// settled tells whether the partition at i is as well off as it can be: in the right rack, if any, at a member that has one more of the topic
// than the least at most.
func (p *polisher) settled(i, least int32) bool {
	m := p.owner[i]
	return *p.at(p.topic[i], m) <= least+1 && !p.misses(i, m)
}

// at is where the number of partitions is that m has of topic t.
func (p *polisher) at(t, m int32) *int32 { return &p.count[int(t)*p.problem.Members+int(m)] }

// gain is what it is worth that the partition at i goes from one member to another.
func (p *polisher) gain(i, from, to int32) int64 {
	t := p.topic[i]
	return 2*int64(*p.at(t, from)-*p.at(t, to)-1) + p.racksGain(i, from, to)
}

func (p *polisher) racksGain(i, from, to int32) (gain int64) {
	if p.misses(i, from) {
		gain += missed
	}
	if p.misses(i, to) {
		gain -= missed
	}
	return gain
}

// improve finds a member that the partition at i is better with, and that can take it.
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

// swap looks for what the member could give for the partition at i, and swaps if there is something.
func (p *polisher) swap(i, other int32, gain int64) bool {
	mine, t := p.owner[i], p.topic[i]
	back := p.problem.Owner != nil && p.problem.Owner[i] == other // it moves less with i, and may move more with another one
	p.share.spend(8 * len(p.lists[other]))
	for _, j := range p.lists[other] {
		if back != p.kept(j) {
			continue
		}
		sum := gain
		if u := p.topic[j]; u != t {
			if sum += p.gain(j, other, mine); sum <= 0 || p.problem.Start != nil && !p.takes(u, mine) {
				continue
			}
		} else if sum = p.racksGain(i, mine, other) + p.racksGain(j, other, mine); sum <= 0 {
			continue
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
