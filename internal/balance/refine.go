package balance

import "slices"

// refineWork limits the work spent on optimizing an [exchange] network.
const refineWork = 4_000_000

// refineArcs is the maximum number of subscriptions for which rack locality and
// topic spread are optimized exactly. The group may also have at most
// 32*refineArcs partitions, and 4*refineArcs arcs from partitions to members.
var refineArcs = 2048

// refine optimizes rack locality and the spread of each topic over members. It
// is exact if the group is small or the budget is unlimited, and uses swaps
// otherwise.
func (s *placement) refine(o Options, work *meter, bounds *limits, r *Result) {
	if r.Voluntary == 0 && r.Placed == 0 { // any other assignment would move a partition
		r.Proven = true
		return
	}
	if o.Budget >= 0 && (s.subscriptions() > refineArcs || len(s.owner) > 32*refineArcs) {
		s.swapRacks(work, r)
		return
	}
	d := s.findParts(bounds)
	// Every subproblem must be optimized in these cases. A tolerance lets loads
	// change, and balancing across hosts makes the subproblems interdependent.
	if undivided || o.Tolerance > 0 || s.problem.Host != nil {
		d.openAll()
	} else if !d.markOpen() || s.worthPolishing(r) && d.polish(bounds, work) && !d.markOpen() {
		r.Proven = true
		return
	}
	b := &exchangeBuilder{division: d, bounds: bounds, tolerant: o.Tolerance > 0}
	if o.Budget >= 0 {
		b.most = 4 * refineArcs
	}
	x := b.build()
	if x == nil {
		s.swapRacks(work, r)
		return
	}
	share := &meter{left: work.left}
	if o.Budget >= 0 {
		share.left = min(share.left, refineWork)
	}
	allowed := share.left
	r.Proven = x.optimize(share)
	work.spend(int(allowed - share.left))
	if work.empty() {
		r.Stopped = Spread
		if s.racks {
			r.Stopped = Racks
		}
	}
	s.apply(x, r)
}

// subscriptions counts the (topic, subscriber) pairs, ignoring topics without
// partitions.
func (s *placement) subscriptions() int {
	p := s.problem
	count := 0
	for t, n := range p.Partitions {
		switch {
		case n == 0:
		case p.Start == nil:
			count += p.Members
		default:
			count += int(p.Start[t+1] - p.Start[t])
		}
	}
	return count
}

// apply turns the flow in x into partition owners. Each previous owner keeps as
// many of its partitions as the flow to it allows, lowest partition first.
func (s *placement) apply(x *exchange, r *Result) {
	quota := s.quota
	clear(quota)
	var pool []int32
	for i := range x.lots {
		l := &x.lots[i]
		for _, lane := range l.lanes {
			quota[lane.member] = x.arcs[lane.arc].flow
		}
		pool = pool[:0]
		for _, at := range l.partitions {
			o := int32(None)
			if s.problem.Owner != nil {
				o = s.problem.Owner[at]
			}
			if uint32(o) < uint32(len(quota)) && quota[o] > 0 {
				quota[o]--
				if s.owner[at] != o {
					s.owner[at] = o
					r.Voluntary--
				}
				continue
			}
			if s.owner[at] == o {
				r.Voluntary++
			}
			pool = append(pool, at)
		}
		next := 0
		for _, lane := range l.lanes {
			for ; quota[lane.member] > 0; quota[lane.member]-- {
				s.owner[pool[next]] = lane.member
				next++
			}
		}
	}
	for m := range r.Loads {
		r.Loads[m] = x.arcs[int(x.loads)+m].flow
	}
}

// subscribes reports whether member m subscribes to topic t.
func (s *placement) subscribes(t, m int32) bool {
	if int(m) >= s.problem.Members {
		return false
	}
	if s.problem.Start == nil {
		return true
	}
	_, is := slices.BinarySearch(s.problem.Subscribers[s.problem.Start[t]:s.problem.Start[t+1]], m)
	return is
}
