package balance

// A guesser is what guess has to know of the problem.
type guesser struct {
	sizes []int32 // partitions of each topic
	moves int64   // weight
	tied  bool    // loads are bounded, and nothing else is asked of them
	near  bool    // the guess is likely to be near the optimum: racks and spread are the only costs, and the lots of a part have the same takers
}

// guess sets the labels that a search begins with. They leave little to do where topics are spread evenly and few partitions move: a unit less costs
// a lot as much as the next one would cost an even part, and a member that gives up some would save a move with each.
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

// guessMembers lowers the labels of members that give up partitions. If they may have more, so does everybody who could give them some.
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
