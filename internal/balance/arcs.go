package balance

// laneCounts holds per-member counters for building one topic's lanes, which
// are the arcs from its partitions to members.
type laneCounts struct {
	topic []int32 // how many partitions of the topic the member holds
	// have and mine count the partitions that the member holds now and owned
	// before. They cover only the current set of interchangeable partitions.
	have, mine []int32
	ways       []int32 // number of the topic's arcs that lead to the member
	pair       []int32 // the node in which the topic's arcs to the member merge, or 0
}

// makeArcs builds all arcs, with flows that match the current assignment. Nodes
// are numbered in this order: sets of interchangeable partitions (x.lots),
// members, hosts, the sink, and the nodes that makePairs adds.
func (b *exchangeBuilder) makeArcs() {
	p, x := b.problem, b.x
	member := int32(len(x.lots))
	x.sink = member + int32(p.Members) + b.hosts
	x.nodes = int(x.sink) + 1
	perMember := func() []int32 { return p.memory.int32s(p.Members) }
	c := &laneCounts{topic: perMember(), have: perMember(), mine: perMember(), ways: perMember(), pair: perMember()}
	for i := int32(0); i < member; {
		t, first := x.lots[i].topic, len(x.arcs)
		for _, m := range b.takers[t] {
			c.topic[m] = 0
			c.ways[m] = 0
			c.pair[m] = 0
		}
		tally(c.topic, b.owner[b.bases[t]:b.bases[t+1]])
		for ; i < member && x.lots[i].topic == t; i++ {
			b.makeLanes(i, c)
		}
		b.makePairs(t, first, c)
	}
	b.makeLoads()
}

// makeLanes builds the arcs from the partition set x.lots[i] to the members
// that may take its partitions.
func (b *exchangeBuilder) makeLanes(i int32, c *laneCounts) {
	x := b.x
	l, member := &x.lots[i], int32(len(x.lots))
	takers := b.takers[l.topic]
	given := b.problem.Owner
	have := c.have
	mine := c.mine
	clear(have)
	clear(mine)
	for _, at := range l.partitions {
		have[b.owner[at]]++
		if given != nil && uint(given[at]) < uint(len(mine)) {
			mine[given[at]]++
		}
	}
	lanes := b.laneBuffer[:0]
	for _, m := range takers {
		high := int32(len(l.partitions))
		if !b.prices.gains(l.topic, m) {
			high = mine[m]
			if high == 0 || !b.prices.gives(l.topic, m) {
				continue
			}
		}
		n := len(x.arcs)
		x.arcs, lanes = x.arcs[:n+1], append(lanes, lane{m, int32(n)})
		a := &x.arcs[n]
		a.from = i
		a.to = member + m
		a.flow = have[m]
		a.high = high
		if b.prices == nil {
			a.owned, a.moving = mine[m], b.weight.moves
		}
		if b.racks && b.misses(l.partitions[0], m) {
			a.linear = b.weight.racks
		}
		c.ways[m]++
	}
	l.lanes, b.laneBuffer = lanes, b.laneBuffer[len(lanes):]
}

// makePairs adds the cost of spreading topic t unevenly over members. The
// topic's arcs are arcs[first:]. If only one of them leads to a member, that
// arc carries the cost. Several arcs to one member merge in a new node, whose
// outgoing arc carries the cost.
func (b *exchangeBuilder) makePairs(t int32, first int, c *laneCounts) {
	x := b.x
	member, lanes := int32(len(x.lots)), x.arcs[first:]
	for k := range lanes {
		a := &lanes[k]
		m := a.to - member
		if c.ways[m] == 1 {
			// The cost also counts the member's other partitions of the topic.
			a.square, a.linear = 1, a.linear+2*int64(c.topic[m]-a.flow)
			continue
		}
		if c.pair[m] == 0 {
			c.pair[m] = int32(x.nodes)
			x.nodes++
			x.arcs = append(x.arcs, arc{from: c.pair[m], to: a.to, flow: c.topic[m], high: b.problem.Partitions[t], square: 1})
		}
		a.to = c.pair[m]
	}
}

// makeLoads connects each member to the sink, through its host if it has one.
func (b *exchangeBuilder) makeLoads() {
	x := b.x
	member, host := int32(len(x.lots)), x.sink-b.hosts
	x.loads = int32(len(x.arcs))
	sums := make([]int32, b.hosts)
	for m, load := range b.loads {
		a := arc{from: member + int32(m), to: x.sink, flow: load, low: b.bounds.low[m], high: b.bounds.high[m]}
		if b.prices != nil && b.prices.member[m] != b.prices.sink {
			a.low, a.high = load, load
		}
		if b.weight.balance != nil {
			a.square = b.weight.balance[m]
		}
		if b.hosts > 0 {
			a.to = host + b.hostNode[m]
			sums[b.hostNode[m]] += load
		}
		x.arcs = append(x.arcs, a)
	}
	for h, sum := range sums {
		x.arcs = append(x.arcs, arc{from: host + int32(h), to: x.sink, flow: sum, high: int32(len(b.owner)), square: b.weight.hosts})
	}
}
