package balance

// laneCounts holds per-member counters for building one topic's lanes, which
// are the arcs from its partitions to members.
type laneCounts struct {
	topic []int32 // how many partitions of the topic the member holds
	// held and owned count the partitions that the member holds now and owned
	// before. They cover only the current set of interchangeable partitions.
	held, owned []int32
	lanes       []int32 // number of the topic's arcs that lead to the member
	pair        []int32 // the node in which the topic's arcs to the member merge, or 0
}

// makeArcs builds all arcs, with flows that match the current assignment. Nodes
// are numbered in this order: lots, members, hosts, the sink, and the nodes
// that makePairs adds. The package comment defines lots and lanes. A pair here
// is a topic and a member; see makePairs.
func (b *exchangeBuilder) makeArcs() {
	problem := b.problem
	net := b.net
	lots := int32(len(net.lots))
	net.sink = lots + int32(problem.Members) + b.hosts
	net.nodes = int(net.sink) + 1

	perMember := func() []int32 { return problem.memory.int32s(problem.Members) }
	counts := &laneCounts{
		topic: perMember(), held: perMember(), owned: perMember(), lanes: perMember(), pair: perMember(),
	}

	// A topic's lots are adjacent, and each iteration handles all of them.
	for next := int32(0); next < lots; {
		topic := net.lots[next].topic
		for _, m := range b.takers[topic] {
			counts.topic[m] = 0
			counts.lanes[m] = 0
			counts.pair[m] = 0
		}
		tally(counts.topic, b.owner[b.bases[topic]:b.bases[topic+1]])

		firstArc := len(net.arcs)
		for ; next < lots && net.lots[next].topic == topic; next++ {
			b.makeLanes(next, counts)
		}
		b.makePairs(topic, firstArc, counts)
	}

	b.makeLoads()
}

// makeLanes builds the arcs from one lot to the members that may take its
// partitions.
func (b *exchangeBuilder) makeLanes(lotNode int32, counts *laneCounts) {
	net := b.net
	source := &net.lots[lotNode]
	firstMember := int32(len(net.lots))

	previous := b.problem.Owner
	held, owned := counts.held, counts.owned
	clear(held)
	clear(owned)
	for _, partition := range source.partitions {
		held[b.owner[partition]]++
		if previous != nil && uint(previous[partition]) < uint(len(owned)) {
			owned[previous[partition]]++
		}
	}

	lanes := b.laneBuffer[:0]
	for _, member := range b.takers[source.topic] {
		// A member that may not gain can at most keep what it owned.
		high := int32(len(source.partitions))
		if !b.prices.gains(source.topic, member) {
			high = owned[member]
			if high == 0 || !b.prices.gives(source.topic, member) {
				continue
			}
		}

		edge := arc{from: lotNode, to: firstMember + member, flow: held[member], high: high}
		if b.prices == nil { // without prices, only a cost prevents extra moves
			edge.owned = owned[member]
			edge.moving = b.weight.moves
		}
		if b.racks && b.misses(source.partitions[0], member) {
			edge.linear = b.weight.racks
		}

		lanes = append(lanes, lane{member, int32(len(net.arcs))})
		net.arcs = append(net.arcs, edge)
		counts.lanes[member]++
	}

	source.lanes = lanes
	b.laneBuffer = b.laneBuffer[len(lanes):]
}

// makePairs adds the cost of spreading a topic unevenly over members. The
// topic's arcs are arcs[first:]. If only one of them leads to a member, that
// arc carries the cost. Several arcs to one member merge in a new node, whose
// outgoing arc carries the cost.
func (b *exchangeBuilder) makePairs(topic int32, first int, counts *laneCounts) {
	net := b.net
	firstMember := int32(len(net.lots))

	// build has reserved room for all arcs, so appending does not move lanes.
	lanes := net.arcs[first:]
	for i := range lanes {
		edge := &lanes[i]
		member := edge.to - firstMember
		if counts.lanes[member] == 1 {
			// The cost also counts the member's other partitions of the topic:
			// (flow+others)² is flow² + 2*others*flow, plus a constant.
			others := counts.topic[member] - edge.flow
			edge.square = 1
			edge.linear += 2 * int64(others)
			continue
		}

		if counts.pair[member] == 0 {
			counts.pair[member] = int32(net.nodes)
			net.nodes++
			net.arcs = append(net.arcs, arc{
				from: counts.pair[member], to: edge.to,
				flow: counts.topic[member], high: b.problem.Partitions[topic], square: 1,
			})
		}
		edge.to = counts.pair[member]
	}
}

// makeLoads connects each member to the sink, through its host if it has one.
func (b *exchangeBuilder) makeLoads() {
	net := b.net
	firstMember, firstHost := int32(len(net.lots)), net.sink-b.hosts
	net.loads = int32(len(net.arcs))

	hostLoads := make([]int32, b.hosts)
	for member, load := range b.loads {
		edge := arc{
			from: firstMember + int32(member), to: net.sink,
			flow: load, low: b.bounds.low[member], high: b.bounds.high[member],
		}
		if b.prices != nil && b.prices.member[member] != b.prices.sink {
			edge.low, edge.high = load, load // any other load would add a move
		}
		if b.weight.balance != nil {
			edge.square = b.weight.balance[member]
		}
		if b.hosts > 0 {
			edge.to = firstHost + b.hostNode[member]
			hostLoads[b.hostNode[member]] += load
		}
		net.arcs = append(net.arcs, edge)
	}

	for host, load := range hostLoads {
		net.arcs = append(net.arcs, arc{
			from: firstHost + int32(host), to: net.sink,
			flow: load, high: int32(len(b.owner)), square: b.weight.hosts,
		})
	}
}
