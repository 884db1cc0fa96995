package balance

import "slices"

// Solve returns the best assignment, as the package comment defines it. It
// fails only if the problem is malformed. It neither retains nor modifies p,
// and is safe for concurrent use.
func Solve(p *Problem, options Options) (Result, error) {
	if err := p.validate(options); err != nil {
		return Result{}, err
	}

	// A larger tolerance would allow nothing more, and could overflow a bound.
	options.Tolerance = min(options.Tolerance, int32(p.total()))
	work := newMeter(options.Budget)
	p = p.borrow()
	defer p.memory.release()

	all := everyone(p)
	placer := newPlacement(p, p.offsets())
	bounds := &limits{low: p.memory.int32s(p.Members), high: p.memory.int32s(p.Members)}
	placer.unassigned(all)

	// Decide how many partitions each member gets, and then which ones.
	var stopped Stage
	members, topics, equal := p.equal(all)
	if equal {
		placer.equal(members, topics, options.Tolerance, bounds)
	} else {
		net := solveNetwork(p, options, work, placer.bases)
		stopped = net.stopped
		net.limits(bounds)
		if stopped == Complete {
			if !net.unchanged() {
				net.smooth(len(placer.owner))
			}
			stopped = net.stopped
			if stopped == Spread && placer.racks {
				stopped = Racks // the Racks stage comes before Spread, and has not run yet
			}
		}
		placer.fromNetwork(net)
	}

	result := Result{
		Owner: placer.owner, Loads: placer.loads, Voluntary: placer.voluntary, Placed: placer.placed, Stopped: stopped,
	}

	// Round-robin from an empty assignment already spreads every topic evenly.
	result.Proven = equal && p.Owner == nil && !placer.racks && p.Host == nil && options.Tolerance == 0
	if stopped == Complete && !result.Proven {
		placer.refine(options, work, bounds, &result)
	}
	if options.Locality && placer.racks && result.Stopped == Complete {
		placer.localize(options.LocalityMoves, work, bounds, &result)
	}
	return result, nil
}

// Optimum returns the loads and voluntary moves that Solve would reach. Where
// it can, it skips placing the partitions.
func Optimum(p *Problem, options Options) (Optimal, error) {
	if err := p.validate(options); err != nil {
		return Optimal{}, err
	}
	options.Tolerance = min(options.Tolerance, int32(p.total()))

	if options.Locality {
		r, err := Solve(p, options) // loads and moves are final only after the last step
		return Optimal{Loads: r.Loads, Voluntary: r.Voluntary, Stopped: r.Stopped}, err
	}

	p = p.borrow()
	defer p.memory.release()
	all := everyone(p)
	if members, topics, equal := p.equal(all); equal {
		// The quotas are returned, so they must not be in scratch memory.
		placer := &placement{problem: p, quota: make([]int32, p.Members), owned: make([]int32, p.Members)}
		bounds := &limits{low: make([]int32, p.Members), high: make([]int32, p.Members)}
		placer.quotas(members, topics, p.offsets(), options.Tolerance, bounds)

		var lost int64
		for _, m := range members {
			lost += int64(max(0, placer.owned[m]-placer.quota[m]))
		}
		return Optimal{Loads: placer.quota, Voluntary: lost}, nil
	}

	if p.Host != nil {
		return hostOptimum(p, options)
	}

	net := solveNetwork(p, options, newMeter(options.Budget), p.offsets())
	optimal := Optimal{Loads: make([]int32, p.Members), Voluntary: net.voluntary(), Stopped: net.stopped}
	for m, load := range net.load {
		optimal.Loads[net.caller[m]] = load
	}
	return optimal, nil
}

// hostOptimum is [Optimum] for hosts and unequal members. It places the
// partitions, because loads and moves are final only after the last step.
func hostOptimum(p *Problem, options Options) (Optimal, error) {
	result, err := Solve(p, options)
	optimal := Optimal{Loads: result.Loads, Voluntary: result.Voluntary, Unproven: !result.Proven}

	// The loads are optimal even if the budget ran out in a later stage.
	if result.Stopped == Balance {
		optimal.Stopped = Balance
	}
	return optimal, err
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

// solveNetwork decides how many partitions of each class each member gets. The
// flow is complete even if the budget runs out.
func solveNetwork(problem *Problem, options Options, work *meter, bases []int32) *network {
	net := newNetwork(problem, newClasses(problem), work)
	net.countOwners(bases)

	net.balance()
	if net.stopped == Balance {
		net.finishGreedily()
		return net
	}

	if options.Tolerance > 0 {
		net.tolerate(options.Tolerance)
		return net
	}

	net.fewestMoves()
	if problem.Host != nil {
		if net.stopped == Complete {
			net.settleHosts()
		} else {
			net.stopped = Balance // the hosts' loads are not even yet
		}
	}
	return net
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
	problem := s.problem
	if problem.Start != nil {
		s.subscribed(appendRow(nil, members))
	}

	// Count all owners first, then discard those that no longer subscribe.
	total := int64(0)
	for _, t := range topics {
		total += int64(problem.Partitions[t])
		if problem.Owner != nil {
			tally(s.owned, problem.Owner[bases[t]:bases[t+1]])
		}
	}
	for m := range s.owned {
		if problem.Start != nil && !has(s.member, int32(m)) {
			s.owned[m] = 0
		}
	}
	if len(members) == 0 {
		return
	}

	var low, high int32
	if problem.Host != nil {
		low, high = hostQuotas(members, s.owned, problem.Host, total, s.quota)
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
	return !slices.ContainsFunc(members, func(m int32) bool { return s.owned[m] != s.quota[m] })
}

// equal places all partitions of a group whose members have the same
// subscription.
func (s *placement) equal(members, topics []int32, tolerance int32, bounds *limits) {
	s.quotas(members, topics, s.bases, tolerance, bounds)
	// Placing the partitions resets the quotas, so the loads need a copy.
	s.loads = slices.Clone(s.quota)

	if s.keepsAll(topics, members) {
		s.keep(topics)
	} else if len(topics) > 0 {
		s.class(topics, members)
	}
}
