package balance

import "slices"

// Solve returns the best assignment, as the package comment defines it. It
// fails only if the problem is malformed. It neither retains nor modifies p,
// and is safe for concurrent use.
func Solve(p *Problem, o Options) (Result, error) {
	if err := p.validate(o); err != nil {
		return Result{}, err
	}
	o.Tolerance = min(o.Tolerance, int32(p.total()))
	work := newMeter(o.Budget)
	p = p.borrow()
	defer p.memory.release()
	all := everyone(p)
	s := newPlacement(p, p.offsets())
	bounds := &limits{low: p.memory.int32s(p.Members), high: p.memory.int32s(p.Members)}
	var stopped Stage
	s.unassigned(all)
	members, topics, equal := p.equal(all)
	if equal {
		s.equal(members, topics, o.Tolerance, bounds)
	} else {
		n := solveNetwork(p, o, work, s.bases)
		stopped = n.stopped
		n.limits(bounds)
		if stopped == Complete {
			if !n.unchanged() {
				n.smooth(len(s.owner))
			}
			stopped = n.stopped
			if stopped == Spread && s.racks {
				stopped = Racks // the Racks stage comes before Spread, and has not run yet
			}
		}
		s.fromNetwork(n)
	}
	r := Result{Owner: s.owner, Loads: s.loads, Voluntary: s.voluntary, Placed: s.placed, Stopped: stopped}
	// Round-robin from an empty assignment already spreads every topic evenly.
	r.Proven = equal && p.Owner == nil && !s.racks && p.Host == nil && o.Tolerance == 0
	if stopped == Complete && !r.Proven {
		s.refine(o, work, bounds, &r)
	}
	if o.Locality && s.racks && r.Stopped == Complete {
		s.localize(o.LocalityMoves, work, bounds, &r)
	}
	return r, nil
}

// Optimum returns the loads and voluntary moves that Solve would reach. Where
// it can, it skips placing the partitions.
func Optimum(p *Problem, o Options) (Optimal, error) {
	if err := p.validate(o); err != nil {
		return Optimal{}, err
	}
	o.Tolerance = min(o.Tolerance, int32(p.total()))
	if p.Host != nil || o.Locality {
		r, err := Solve(p, o) // loads and moves are final only after the last step
		return Optimal{Loads: r.Loads, Voluntary: r.Voluntary, Stopped: r.Stopped}, err
	}
	p = p.borrow()
	defer p.memory.release()
	all := everyone(p)
	if members, topics, is := p.equal(all); is {
		s := &placement{problem: p, quota: make([]int32, p.Members), owned: make([]int32, p.Members)}
		bases := p.offsets()
		s.quotas(members, topics, bases, o.Tolerance, &limits{low: make([]int32, p.Members), high: make([]int32, p.Members)})
		var lost int64
		for _, m := range members {
			lost += int64(max(0, s.owned[m]-s.quota[m]))
		}
		return Optimal{Loads: s.quota, Voluntary: lost}, nil
	}
	n := solveNetwork(p, o, newMeter(o.Budget), p.offsets())
	r := Optimal{Loads: make([]int32, p.Members), Voluntary: n.voluntary(), Stopped: n.stopped}
	for m, load := range n.load {
		r.Loads[n.caller[m]] = load
	}
	return r, nil
}

// everyone lists all members if p.Start is nil, which means that each
// subscribes to every topic. It returns nil if p.Start is set.
func everyone(p *Problem) []int32 {
	if p.Start != nil {
		return nil
	}
	return p.memory.numbers(p.Members)
}

// limits holds the constraints that preserve balance in later stages. Member
// m's load stays in [low[m], high[m]], and partitions stay within their block
// (an independent subproblem). If the block field is nil, all members are in
// one block.
type limits struct {
	low, high []int32
	block     []int32
}

func solveNetwork(p *Problem, o Options, work *meter, bases []int32) *network {
	n := newNetwork(p, newClasses(p), work)
	n.countOwners(bases)
	n.balance()
	if n.stopped == Balance {
		n.finishGreedily()
		return n
	}
	if o.Tolerance > 0 {
		n.tolerate(o.Tolerance)
		return n
	}
	n.fewestMoves()
	if p.Host != nil {
		if n.stopped == Complete {
			n.settleHosts()
		} else {
			n.stopped = Balance // the hosts' loads are not even yet
		}
	}
	return n
}

// settleHosts evens out the hosts' loads, then minimizes moves with the
// members' loads fixed. It restores the load bounds afterwards, so that
// [placement.refine] can try other loads.
func (n *network) settleHosts() {
	if !n.evenHosts() || n.stopped != Complete {
		return
	}
	low, high := slices.Clone(n.low), slices.Clone(n.high)
	copy(n.low, n.load)
	copy(n.high, n.load)
	for i := range n.blocks {
		n.blocks[i].tie = false
	}
	n.fewestMoves()
	copy(n.low, low)
	copy(n.high, high)
}

// limits exports the load bounds and blocks in the caller's member numbering.
func (n *network) limits(to *limits) {
	to.block = n.problem.memory.int32s(int(n.memberN))
	for m, caller := range n.caller {
		to.low[caller], to.high[caller] = n.low[m], n.high[m]
		to.block[caller] = n.blockOf[m]
	}
}

// quotas counts each member's owned partitions and computes its new load. It
// requires that all members have the same subscription.
func (s *placement) quotas(members, topics, bases []int32, tolerance int32, bounds *limits) {
	p := s.problem
	if p.Start != nil {
		s.subscribed(appendRow(nil, members))
	}
	total := int64(0)
	for _, t := range topics {
		total += int64(p.Partitions[t])
		if p.Owner != nil {
			tally(s.owned, p.Owner[bases[t]:bases[t+1]])
		}
	}
	for m := range s.owned {
		if p.Start != nil && !has(s.member, int32(m)) {
			s.owned[m] = 0
		}
	}
	if len(members) == 0 {
		return
	}
	var low, high int32
	if p.Host != nil {
		low, high = hostQuotas(members, s.owned, p.Host, total, s.quota)
	} else {
		low, high = quotas(members, s.owned, total, s.quota)
	}
	if tolerance > 0 {
		low, high = max(0, low-tolerance), high+tolerance
		tolerantQuotas(members, s.owned, total, low, high, s.quota)
	}
	for _, m := range members {
		bounds.low[m], bounds.high[m] = low, high
	}
}

// keepsAll reports whether every partition stays with its owner. Comparing
// counts is enough, because the quotas add up to all partitions.
func (s *placement) keepsAll(topics, members []int32) bool {
	if s.problem.Owner == nil || len(topics) == 0 {
		return false
	}
	for _, m := range members {
		if s.owned[m] != s.quota[m] {
			return false
		}
	}
	return true
}

// equal places all partitions of a group whose members have the same
// subscription.
func (s *placement) equal(members, topics []int32, tolerance int32, bounds *limits) {
	s.quotas(members, topics, s.bases, tolerance, bounds)
	s.loads = slices.Clone(s.quota)
	if s.keepsAll(topics, members) {
		s.keep(topics)
	} else if len(topics) > 0 {
		s.class(topics, members)
	}
}
