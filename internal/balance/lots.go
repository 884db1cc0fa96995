package balance

// An exchangeBuilder builds an [exchange] flow network from the current
// assignment.
type exchangeBuilder struct {
	*division
	bounds       *limits
	tolerant     bool
	prices       *prices // limits the network to changes that add no move; if nil, moves are arc costs instead
	most         int     // maximum number of arcs from partitions to members; 0 means no limit
	x            *exchange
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

func (b *exchangeBuilder) build() *exchange {
	p := b.problem
	b.x = &exchange{memory: p.memory}
	switch {
	case p.Owner == nil:
	case b.voluntary == 0:
		b.prices = noMovePrices(p)
	case p.Host == nil && !b.tolerant:
		b.prices = b.findPrices(b.bounds)
	}
	b.makeLots()
	b.countHosts()
	if b.most > 0 && b.lanes > b.most || !b.weigh() {
		return nil
	}
	b.x.arcs = p.memory.arcs.take(b.pairs + b.lanes + p.Members + int(b.hosts))[:0]
	b.laneBuffer = p.memory.lanes.take(b.lanes)
	b.makeArcs()
	b.x.guesser = guesser{sizes: p.Partitions, moves: b.weight.moves, tied: b.hosts == 0 && !b.tolerant}
	b.x.near = b.x.tied && b.x.moves == 0 && (!b.anyMixed || len(b.x.lots) == 1)
	return b.x
}

// makeLots groups the movable partitions by topic and racks.
func (b *exchangeBuilder) makeLots() {
	p := b.problem
	room, most := p.memory.int32s(len(b.owner)), len(p.Partitions)
	ends := p.memory.int32s(most)
	at := 0
	for t := range int32(len(ends)) {
		list := b.movable(t, room[at:at])
		if b.racks {
			b.sortByRacks(list)
			for i := 1; i < len(list); i++ {
				if !b.sameRacks(list[i-1], list[i]) {
					most++
				}
			}
		}
		at += len(list)
		ends[t] = int32(at)
	}
	b.x.lots = p.memory.lots.take(most)[:0]
	from := int32(0)
	for t, to := range ends {
		b.addLots(int32(t), room[from:to])
		from = to
	}
}

// movable appends the partitions of topic t that may be reassigned. It omits
// topics that are known to be assigned optimally. It also omits partitions that
// must stay with their owner according to b.prices.
func (b *exchangeBuilder) movable(t int32, list []int32) []int32 {
	if !b.isOpen(t) || b.gainers(t) == 0 {
		return list
	}
	for i := b.bases[t]; i < b.bases[t+1]; i++ {
		if m := b.owner[i]; b.prices == nil || b.problem.Owner[i] != m || !b.prices.gains(t, m) {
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
func (b *exchangeBuilder) addLots(t int32, list []int32) {
	if len(list) == 0 {
		return
	}
	b.anyMixed = b.anyMixed || b.isMixed(t)
	takers := len(b.takers[t])
	gainers := b.gainers(t)
	var lots, lanes int
	for ; len(list) > 0; lots++ {
		n := len(list)
		if b.racks {
			for n = 1; n < len(list) && b.sameRacks(list[0], list[n]); {
				n++
			}
		}
		b.x.lots = append(b.x.lots, lot{topic: t, partitions: list[:n], takers: int32(takers)})
		list, lanes = list[n:], lanes+min(takers, gainers+n)
	}
	b.lanes += lanes
	if lots > 1 {
		b.pairs += min(takers, lanes/2)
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
	p := b.problem
	nodes := p.Members + int(b.hosts) + len(b.x.lots) + b.pairs + 1
	most := int64(0) // size of the largest topic
	for i := range b.x.lots {
		most = max(most, int64(p.Partitions[b.x.lots[i].topic]))
	}
	n := float64(nodes)
	cycle := n * (2*float64(most) + 1) // upper bound on the change in topic spread cost along one cycle
	racks := 2*cycle + 1
	next := racks * (2*n + 1)
	total := float64(len(b.owner))
	var perLoad []int64
	unit := next
	if b.tolerant {
		multiple := int64(1)
		for m := range p.Members {
			if c := b.capacity(m); multiple < 1<<40 {
				multiple = multiple / gcd(multiple, c) * c
			}
		}
		if multiple < 1<<20 {
			for m := range p.Members {
				perLoad = append(perLoad, multiple/b.capacity(m))
			}
			next *= 2*2*(2*total+1)*float64(multiple) + 1
		}
	}
	hosts, moves := float64(0), next
	if b.hosts > 0 && !b.tolerant {
		hosts = moves * (2*n + 1)
		next = hosts * (2*total + 1)
	} else {
		next = moves
	}
	if next*n*4 > 1<<60 {
		return false
	}
	b.weight = weights{hosts: int64(hosts), moves: int64(moves), racks: int64(racks)}
	if b.prices != nil || p.Owner == nil {
		b.weight.moves = 0
	}
	for _, v := range perLoad {
		b.weight.balance = append(b.weight.balance, v*int64(unit))
	}
	return true
}

func (b *exchangeBuilder) capacity(m int) int64 {
	if b.problem.Capacity == nil {
		return 1
	}
	return int64(max(1, b.problem.Capacity[m]))
}

func gcd(a, b int64) int64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
