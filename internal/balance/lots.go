package balance

// An exchangeBuilder builds an [exchange] flow network from the current
// assignment.
type exchangeBuilder struct {
	*division
	bounds       *limits
	tolerant     bool
	prices       *prices // limits the network to changes that add no move; if nil, moves are arc costs instead
	maxLanes     int     // maximum number of arcs from partitions to members; 0 means no limit
	net          *exchange
	lanes, pairs int     // upper bounds on the numbers of arcs to members and of merge nodes, for preallocation
	anyMixed     bool    // isMixed is true for at least one topic in the network
	laneBuffer   []lane  // backing array for the lot.lanes slices
	hostNode     []int32 // host index of each member
	hosts        int32
	weight       weights
}

// weights are the factors that combine the objectives into one integer cost.
type weights struct {
	hosts, moves, racks int64
	balance             []int64 // per member, the weight of load²; nil if all loads within the bounds cost the same
}

// build returns the network, or nil if it would be too large or its costs could
// overflow.
func (b *exchangeBuilder) build() *exchange {
	problem := b.problem
	b.net = &exchange{memory: problem.memory}

	// Prices shrink the network. findPrices models only moves and load bounds,
	// so it does not apply with hosts or a tolerance.
	switch {
	case problem.Owner == nil: // nothing can count as a move
	case b.voluntary == 0:
		b.prices = noMovePrices(problem)
	case problem.Host == nil && !b.tolerant:
		b.prices = b.findPrices(b.bounds)
	}

	b.makeLots()
	b.countHosts()
	if b.maxLanes > 0 && b.lanes > b.maxLanes || !b.weigh() {
		return nil
	}

	b.net.arcs = problem.memory.arcs.take(b.pairs + b.lanes + problem.Members + int(b.hosts))[:0]
	b.laneBuffer = problem.memory.lanes.take(b.lanes)
	b.makeArcs()

	b.net.guesser = guesser{sizes: problem.Partitions, moves: b.weight.moves, tied: b.hosts == 0 && !b.tolerant}
	b.net.near = b.net.tied && b.net.moves == 0 && (!b.anyMixed || len(b.net.lots) == 1)
	return b.net
}

// makeLots groups the movable partitions by topic and racks.
func (b *exchangeBuilder) makeLots() {
	problem := b.problem

	// List the partitions by topic and racks. Each topic and each change of
	// racks can start a lot.
	partitions := problem.memory.int32s(len(b.owner))
	maxLots := len(problem.Partitions)
	ends := problem.memory.int32s(maxLots)
	used := 0
	for topic := range int32(len(ends)) {
		list := b.movable(topic, partitions[used:used])
		if b.racks {
			b.sortByRacks(list)
			for i := 1; i < len(list); i++ {
				if !b.sameRacks(list[i-1], list[i]) {
					maxLots++
				}
			}
		}
		used += len(list)
		ends[topic] = int32(used)
	}

	b.net.lots = problem.memory.lots.take(maxLots)[:0]
	from := int32(0)
	for t, to := range ends {
		b.addLots(int32(t), partitions[from:to])
		from = to
	}
}

// movable appends the partitions of a topic that may be reassigned. It omits
// topics that are known to be assigned optimally. It also omits partitions that
// must stay with their owner according to b.prices.
func (b *exchangeBuilder) movable(topic int32, list []int32) []int32 {
	if !b.isOpen(topic) || b.gainers(topic) == 0 {
		return list
	}

	// An owner that may gain partitions of the topic keeps all of its own.
	for i := b.bases[topic]; i < b.bases[topic+1]; i++ {
		if holder := b.owner[i]; b.prices == nil || b.problem.Owner[i] != holder || !b.prices.gains(topic, holder) {
			list = append(list, i)
		}
	}
	return list
}

// gainers counts the members that may gain partitions of a topic.
func (b *exchangeBuilder) gainers(t int32) (count int) {
	for _, m := range b.takers[t] {
		if b.prices.gains(t, m) {
			count++
		}
	}
	return count
}

// addLots splits a topic's partitions into sets with the same racks. The list
// must be sorted by racks. addLots also counts the arcs and nodes that the sets
// may need.
func (b *exchangeBuilder) addLots(topic int32, list []int32) {
	if len(list) == 0 {
		return
	}

	b.anyMixed = b.anyMixed || b.isMixed(topic)
	takers := len(b.takers[topic])
	gainers := b.gainers(topic)
	var lots, lanes int
	for ; len(list) > 0; lots++ {
		size := len(list)
		if b.racks {
			size = 1
			for size < len(list) && b.sameRacks(list[0], list[size]) {
				size++
			}
		}
		b.net.lots = append(b.net.lots, lot{topic: topic, partitions: list[:size], takers: int32(takers)})
		list = list[size:]

		// Lanes lead to the gainers, and to at most one owner per partition.
		lanes += min(takers, gainers+size)
	}

	b.lanes += lanes
	if lots > 1 {
		b.pairs += min(takers, lanes/2) // a merge node joins at least two lanes
	}
}

// countHosts numbers the hosts from 0. A member without a host counts as a
// separate host.
func (b *exchangeBuilder) countHosts() {
	if b.problem.Host == nil {
		return
	}

	b.hostNode = make([]int32, b.problem.Members)
	for _, group := range hostGroups(b.problem.memory.numbers(b.problem.Members), b.problem.Host) {
		for _, m := range group {
			b.hostNode[m] = b.hosts
		}
		b.hosts++
	}
}

// weigh chooses the objectives' weights. Each weight exceeds the largest change
// that all lower objectives together can have along one cycle. It returns false
// if costs could overflow.
func (b *exchangeBuilder) weigh() bool {
	problem := b.problem
	largestTopic := int64(0)
	for i := range b.net.lots {
		largestTopic = max(largestTopic, int64(problem.Partitions[b.net.lots[i].topic]))
	}

	// A cycle has at most one arc per node. One unit on an arc changes a square
	// x² by at most 2x+1, and the misses or moves by at most 1. Each weight is
	// more than twice the bound for the objective below it, which leaves room
	// for all lower ones. Floats keep these products from overflowing.
	nodes := float64(problem.Members + int(b.hosts) + len(b.net.lots) + b.pairs + 1)
	total := float64(len(b.owner))
	spreadBound := nodes * (2*float64(largestTopic) + 1)
	racks := 2*spreadBound + 1
	aboveRacks := racks * (2*nodes + 1)

	// With a tolerance, balance ranks between racks and moves. The capacities'
	// least common multiple makes load²/capacity an integer. If that multiple
	// is huge, the network ignores balance within the bounds.
	moves := aboveRacks
	var perLoad []int64
	if b.tolerant {
		multiple := int64(1)
		for m := range problem.Members {
			// Capacities are below 1<<20, so the product stays below 1<<60.
			if capacity := int64(problem.CapacityOf(m)); multiple < 1<<40 {
				multiple = multiple / GCD(multiple, capacity) * capacity
			}
		}
		if multiple < 1<<20 {
			for m := range problem.Members {
				perLoad = append(perLoad, multiple/int64(problem.CapacityOf(m)))
			}
			// Passing through the sink changes the loads of two members.
			moves *= 2*2*(2*total+1)*float64(multiple) + 1
		}
	}

	// Without a tolerance, hosts rank above moves.
	var hosts float64
	arcBound := moves
	if b.hosts > 0 && !b.tolerant {
		hosts = moves * (2*nodes + 1)
		arcBound = hosts * (2*total + 1)
	}

	// The cost of any path must stay well below infinite, which is about 1<<62.
	if arcBound*nodes*4 > 1<<60 {
		return false
	}

	b.weight = weights{hosts: int64(hosts), moves: int64(moves), racks: int64(racks)}
	if b.prices != nil || problem.Owner == nil {
		b.weight.moves = 0 // every flow in this network has the same moves
	}
	for _, factor := range perLoad {
		b.weight.balance = append(b.weight.balance, factor*int64(aboveRacks))
	}
	return true
}

// GCD returns the greatest common divisor of a and b.
func GCD[T int32 | int64](a, b T) T {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
