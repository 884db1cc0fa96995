package balance

// undivided disables the shortcuts in this file and polish.go, so that a test
// can compare the results.
var undivided bool

// A division splits the members into independent parts with a union-find
// structure. All members that may get partitions of a topic are in the same
// part, so each part can be optimized on its own. Parts that are already
// optimal are skipped, which saves up to two thirds of the time for a join with
// equal subscriptions.
type division struct {
	*placement
	takers [][]int32 // per topic, the members that may get its partitions
	free   []int32   // unused backing array for the takers field
	part   []int32   // per member, its union-find parent
	size   []int32   // per root, the number of members
	mixed  []bool    // per root, whether the part's topics have different eligible members
	open   []bool    // per root, whether the part's rack locality or topic spread might still improve
}

// findParts splits the members into independent parts. Only the subscribers in
// a topic's [block] are eligible for its partitions. Choosing any other
// subscriber would worsen balance.
func (s *placement) findParts(bounds *limits) *division {
	p := s.problem
	d := &division{
		placement: s, takers: p.memory.lists.take(len(p.Partitions)), part: p.memory.numbers(p.Members), size: p.memory.int32s(p.Members),
		mixed: p.memory.bools.take(p.Members), open: p.memory.bools.take(p.Members),
	}
	if s.seen == nil {
		s.seen = p.memory.int32s(p.Members)
	}
	all := everyone(p)
	if bounds.block != nil {
		d.free = p.memory.int32s(s.subscriptions())
	}
	var last []int32
	for t := range p.Partitions {
		if from := s.bases[t]; from == s.bases[t+1] || s.owner[from] < 0 {
			continue
		}
		list := p.subscribers(int32(t), all)
		if bounds.block != nil {
			list = d.inBlock(list, bounds.block, bounds.block[s.owner[s.bases[t]]])
		}
		d.takers[t] = list
		if !sameMembers(list, last) { // consecutive topics often have the same members
			d.join(list)
			last = list
		}
	}
	for m := range d.part {
		d.size[d.root(int32(m))]++
	}
	for _, list := range d.takers {
		if len(list) > 0 {
			root := d.root(list[0])
			d.mixed[root] = d.mixed[root] || int32(len(list)) < d.size[root]
		}
	}
	return d
}

// inBlock returns the members of list that belong to the given block.
func (d *division) inBlock(list, blockOf []int32, block int32) []int32 {
	n := 0
	for _, m := range list {
		if blockOf[m] == block {
			d.free[n] = m
			n++
		}
	}
	list, d.free = d.free[:n:n], d.free[n:]
	return list
}

// root returns the representative of m's part.
func (d *division) root(m int32) int32 {
	for d.part[m] != m {
		d.part[m] = d.part[d.part[m]] // path halving
		m = d.part[m]
	}
	return m
}

// join merges the parts of the given members into one part.
func (d *division) join(takers []int32) {
	root := d.root(takers[0])
	for _, m := range takers[1:] {
		d.part[d.root(m)] = root
	}
}

// markOpen marks the parts that might still improve, and reports whether there
// are any. A part is optimal if all its topics pass meetsBound.
func (d *division) markOpen() (some bool) {
	clear(d.open)
	for t, takers := range d.takers {
		if len(takers) == 0 {
			continue
		}
		if root := d.root(takers[0]); !d.open[root] && !d.meetsBound(int32(t)) {
			d.open[root], some = true, true
		}
	}
	return some
}

// openAll marks every part as open to improvement.
func (d *division) openAll() {
	for i := range d.open {
		d.open[i] = true
	}
}

// isOpen reports whether the subproblem that contains topic t might still
// improve.
func (d *division) isOpen(t int32) bool {
	takers := d.takers[t]
	return len(takers) > 0 && d.open[d.root(takers[0])]
}

// isMixed reports whether the topics in t's subproblem have different eligible
// members.
func (d *division) isMixed(t int32) bool {
	takers := d.takers[t]
	return len(takers) > 0 && d.mixed[d.root(takers[0])]
}

// meetsBound reports whether topic t is spread evenly, with no partition
// assigned outside its racks.
func (d *division) meetsBound(t int32) bool {
	from, to := d.bases[t], d.bases[t+1]
	if d.racks {
		for i := from; i < to; i++ {
			if d.misses(i, d.owner[i]) {
				return false
			}
		}
	}
	return isEven(d.owner[from:to], d.takers[t], d.seen)
}

// isEven reports whether the eligible members' partition counts for a topic
// differ by at most one. The seen slice is scratch space, all zero before and
// after the call.
func isEven(owners, takers, seen []int32) bool {
	tally(seen, owners)
	low, look := int32(len(owners)/len(takers)), takers
	if low == 0 {
		look = owners
	}
	above := int32(0) // becomes negative if any count is below low
	for _, m := range look {
		above |= seen[m] - low
	}
	untally(seen, look)
	return above == 0 || above == 1
}
