package balance

// A guesser holds the inputs from which [exchange.guess] estimates node
// potentials.
type guesser struct {
	sizes []int32 // number of partitions of each topic
	moves int64   // cost of one move
	tied  bool    // any member load within its bounds costs the same
	// near is true if the estimate is probably close to the optimum. This
	// requires that rack locality and topic spread are the only costs. Within
	// each independent set of members, all topics must also have the same
	// eligible members.
	near bool
}

// guess estimates the initial node potentials for the minimum-cost flow search.
// It assumes that topics are spread evenly and that few partitions move. For a
// set of partitions, it uses the negated cost of giving one more partition to a
// member that has an even share of the topic. A poor estimate slows the search,
// but does not make the result wrong.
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

// guessMembers subtracts the cost of one move from the node potential of each
// member that loses partitions. If x.tied is set and such a member is below its
// upper load bound, more potentials are lowered. These are the potentials of
// the sink and of all members above their lower bound.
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
