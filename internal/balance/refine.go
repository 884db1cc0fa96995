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
func (s *placement) refine(options Options, work *meter, bounds *limits, result *Result) {
	if result.Voluntary == 0 && result.Placed == 0 { // any other assignment would move a partition
		result.Proven = true
		return
	}

	if options.Budget >= 0 && (s.subscriptions() > refineArcs || len(s.owner) > 32*refineArcs) {
		s.swapRacks(work, result)
		return
	}

	parts := s.findParts(bounds)
	// Every subproblem must be optimized in these cases. A tolerance lets loads
	// change, and balancing across hosts makes the subproblems interdependent.
	if undivided || options.Tolerance > 0 || s.problem.Host != nil {
		parts.openAll()
	} else {
		open := parts.markOpen()
		if open && s.worthPolishing(result) {
			polished := parts.polish(bounds, work)
			open = !polished || parts.markOpen()
		}
		if !open {
			result.Proven = true
			return
		}
	}

	builder := &exchangeBuilder{division: parts, bounds: bounds, tolerant: options.Tolerance > 0}
	if options.Budget >= 0 {
		builder.maxLanes = 4 * refineArcs
	}
	net := builder.build()
	if net == nil {
		s.swapRacks(work, result)
		return
	}

	// Using up refineWork leaves the result unproven. Only the end of the whole
	// budget counts as stopping early.
	share := &meter{left: work.left}
	if options.Budget >= 0 {
		share.left = min(share.left, refineWork)
	}
	allowed := share.left
	result.Proven = net.optimize(share)
	work.spend(int(allowed - share.left))
	if work.empty() {
		result.Stopped = Spread
		if s.racks {
			result.Stopped = Racks
		}
	}

	// Even an unfinished search leaves a valid flow that is no worse.
	s.apply(net, result)
}

// subscriptions counts the (topic, subscriber) pairs, ignoring topics without
// partitions.
func (s *placement) subscriptions() int {
	problem := s.problem
	count := 0
	for t, partitions := range problem.Partitions {
		if partitions > 0 {
			count += int(problem.Degree(t))
		}
	}
	return count
}

// apply turns the network's flow into partition owners. Each previous owner
// keeps as many of its partitions as the flow to it allows, lowest partition
// first.
func (s *placement) apply(net *exchange, result *Result) {
	quota := s.quota
	clear(quota)
	var pool []int32
	for i := range net.lots {
		source := &net.lots[i]
		for _, lane := range source.lanes {
			quota[lane.member] = net.arcs[lane.arc].flow
		}

		// A partition that returns to its owner undoes a move, and one that
		// leaves its owner adds a move.
		pool = pool[:0]
		for _, partition := range source.partitions {
			previous := int32(None)
			if s.problem.Owner != nil {
				previous = s.problem.Owner[partition]
			}
			if uint32(previous) < uint32(len(quota)) && quota[previous] > 0 {
				quota[previous]--
				if s.owner[partition] != previous {
					s.owner[partition] = previous
					result.Voluntary--
				}
				continue
			}
			if s.owner[partition] == previous {
				result.Voluntary++
			}
			pool = append(pool, partition)
		}

		// The other partitions fill the remaining quotas, which leaves all
		// quotas at zero for the next lot.
		next := 0
		for _, lane := range source.lanes {
			for ; quota[lane.member] > 0; quota[lane.member]-- {
				s.owner[pool[next]] = lane.member
				next++
			}
		}
	}

	for m := range result.Loads {
		result.Loads[m] = net.arcs[int(net.loads)+m].flow
	}
}

// subscribes reports whether the member subscribes to the topic.
func (s *placement) subscribes(topic, member int32) bool {
	if int(member) >= s.problem.Members {
		return false
	}
	if s.problem.Start == nil {
		return true
	}
	_, found := slices.BinarySearch(s.problem.Subscribers[s.problem.Start[topic]:s.problem.Start[topic+1]], member)
	return found
}
