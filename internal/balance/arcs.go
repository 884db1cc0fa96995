package balance

// laneCounts has numbers for each member while the lanes of a topic are made.
type laneCounts struct {
	topic      []int32 // partitions that it has of the topic
	have, mine []int32 // that it has, and owns, of the lot at hand
	ways       []int32 // lanes that lead to it
	pair       []int32 // its pair node, 0 while it has none
}

// makeArcs lays out lots, pairs, members, hosts and the sink, with the flow of the assignment at hand.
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
			c.topic[m], c.ways[m], c.pair[m] = 0, 0, 0
		}
		tally(c.topic, b.owner[b.bases[t]:b.bases[t+1]])
		for ; i < member && x.lots[i].topic == t; i++ {
			b.makeLanes(i, c)
		}
		b.makePairs(t, first, c)
	}
	b.makeLoads()
}

// makeLanes makes the arcs of one lot.
func (b *exchangeBuilder) makeLanes(i int32, c *laneCounts) {
	x := b.x
	l, member := &x.lots[i], int32(len(x.lots))
	takers, given, have, mine := b.takers[l.topic], b.problem.Owner, c.have, c.mine
	clear(have)
	clear(mine)
	for _, at := range l.partitions {
		have[b.owner[at]]++
		if given != nil && uint(given[at]) < uint(len(mine)) {
			mine[given[at]]++
		}
	}
	lanes := b.laneRoom[:0]
	for _, m := range takers {
		high := int32(len(l.partitions))
		if !b.prices.gains(l.topic, m) {
			if high = mine[m]; high == 0 || !b.prices.gives(l.topic, m) {
				continue
			}
		}
		n := len(x.arcs)
		x.arcs, lanes = x.arcs[:n+1], append(lanes, lane{m, int32(n)})
		a := &x.arcs[n]
		a.from, a.to, a.flow, a.high = i, member+m, have[m], high
		if b.prices == nil {
			a.owned, a.moving = mine[m], b.weight.moves
		}
		if b.racks && b.misses(l.partitions[0], m) {
			a.linear = b.weight.racks
		}
		c.ways[m]++
	}
	l.lanes, b.laneRoom = lanes, b.laneRoom[len(lanes):]
}

// makePairs puts the cost of spread on the lanes of a topic, which are the arcs from first on: on a member's only lane, or behind a node that its
// lanes lead to.
func (b *exchangeBuilder) makePairs(t int32, first int, c *laneCounts) {
	x := b.x
	member, lanes := int32(len(x.lots)), x.arcs[first:]
	for k := range lanes {
		a := &lanes[k]
		m := a.to - member
		if c.ways[m] == 1 {
			a.square, a.linear = 1, a.linear+2*int64(c.topic[m]-a.flow) // it has those beside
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

// makeLoads makes the arcs from members, over their hosts if they have any, to the sink.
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
