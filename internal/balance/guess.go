package balance

// A guesser holds the inputs from which [exchange.guess] estimates node
// potentials.
type guesser struct {
	sizes []int32 // partitions of each topic
	moves int64   // cost of one move
	tied  bool    // loads have bounds but no cost
	// near is true if the estimate is probably close to the optimum. This
	// requires that rack locality and topic spread are the only costs. Within
	// each independent set of members, all topics must also have the same
	// eligible members.
	near bool
}

// guess estimates the initial node potentials. It assumes that topics are
// spread evenly and that few partitions move. The potential of a partition set
// is then the negated marginal cost at an even share of its topic. A poor
// estimate slows the search, but does not make it wrong.
func (x *exchange) guess() {
	clear(x.label)
	x.guessMembers()
	for i := range x.lots {
		l := &x.lots[i]
		part := int64(x.sizes[l.topic]) / int64(max(1, l.takers))
		label := -(2*part + 1)
		x.label[i] = label - x.moves
		for _, lane := range l.lanes {
			if pair, m := x.arcs[lane.arc].to, int32(len(x.lots))+lane.member; pair != m {
				x.label[pair] = x.label[m] + label
			}
		}
	}
}

// guessMembers lowers the potential of each member that loses partitions by the
// cost of one move. Such a member may be below its upper load bound. If so, and
// if loads have no cost, the sink and all members above their lower bound are
// lowered too.
func (x *exchange) guessMembers() {
	pass := false
	for i := range x.lots {
		for _, lane := range x.lots[i].lanes {
			if a := &x.arcs[lane.arc]; a.flow < a.owned {
				tail := &x.arcs[x.loads+lane.member]
				x.label[tail.from] = -x.moves
				pass = pass || tail.flow < tail.high
			}
		}
	}
	if !pass || !x.tied {
		return
	}
	x.label[x.sink] = -x.moves
	for i := int(x.loads); i < len(x.arcs); i++ {
		if tail := &x.arcs[i]; tail.flow > tail.low {
			x.label[tail.from] = -x.moves
		}
	}
}
