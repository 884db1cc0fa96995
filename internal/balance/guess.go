package balance

// A guesser holds the inputs of guess.
type guesser struct {
	sizes []int32 // partitions of each topic
	moves int64   // cost of one move
	tied  bool    // loads have bounds but no cost
	// near means that the guess is probably close to the optimum. It is set if
	// racks and spread are the only costs, and the lots of each part share
	// their takers.
	near bool
}

// guess sets the initial labels (node potentials). It assumes that topics are
// spread evenly and that few partitions move. A lot's label is then minus the
// marginal cost of an even share. A poor guess slows the search, but does not
// make it wrong.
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

// guessMembers subtracts the cost of one move from the label of each member
// that loses partitions. If such a member is below its upper bound and loads
// have no cost, it does the same for the sink and for all members above their
// lower bound.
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
