package balance

// undivided has all parts searched together and none polished, for a test that compares results.
var undivided bool

// A division is a group in parts that have nothing to exchange: members that may take partitions of one topic are in one part. Each part is as good
// as it can be by itself.
type division struct {
	*placement
	takers [][]int32 // of each topic: the members that its partitions may go to
	free   []int32   // memory for takers
	part   []int32   // of a member: another one of its part, or itself if it stands for the part
	size   []int32   // of the part that a member stands for
	mixed  []bool    // whether not all topics of this part have the same takers
	open   []bool    // whether racks or spread of this part may be better yet
}

// findParts divides the group. Takers of a topic are its subscribers in the block that has it: no assignment that is as good gives it to others.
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
		if d.takers[t] = list; !sameMembers(list, last) { // often they are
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

// inBlock is the list without members of other blocks.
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

// root is the member that stands for the part of m.
func (d *division) root(m int32) int32 {
	for d.part[m] != m {
		d.part[m] = d.part[d.part[m]] // the way is shorter the next time
		m = d.part[m]
	}
	return m
}

// join makes the takers of a topic one part.
func (d *division) join(takers []int32) {
	root := d.root(takers[0])
	for _, m := range takers[1:] {
		d.part[d.root(m)] = root
	}
}

// look finds out by a simple bound which parts may be better yet, and tells whether there are any: a part is as good as can be if it has no misses,
// and no topic of which two takers have numbers that differ by more than one.
func (d *division) look() (some bool) {
	clear(d.open)
	for t, takers := range d.takers {
		if len(takers) == 0 {
			continue
		}
		if root := d.root(takers[0]); !d.open[root] && !d.least(int32(t)) {
			d.open[root], some = true, true
		}
	}
	return some
}

// openAll says that every part may be better.
func (d *division) openAll() {
	for i := range d.open {
		d.open[i] = true
	}
}

// isOpen tells whether the part of a topic may be better yet.
func (d *division) isOpen(t int32) bool {
	takers := d.takers[t]
	return len(takers) > 0 && d.open[d.root(takers[0])]
}

// isMixed tells whether the part of a topic has topics with other takers.
func (d *division) isMixed(t int32) bool {
	takers := d.takers[t]
	return len(takers) > 0 && d.mixed[d.root(takers[0])]
}

// least is the bound of look for one topic.
func (d *division) least(t int32) bool {
	from, to := d.bases[t], d.bases[t+1]
	if d.racks {
		for i := from; i < to; i++ {
			if d.misses(i, d.owner[i]) {
				return false
			}
		}
	}
	return evenly(d.owner[from:to], d.takers[t], d.seen)
}

// evenly tells whether the numbers that takers have of a topic differ by one at most. seen is zero, and is left so.
func evenly(owners, takers, seen []int32) bool {
	tally(seen, owners)
	low, look := int32(len(owners)/len(takers)), takers
	if low == 0 {
		look = owners
	}
	above := int32(0) // negative where one has less
	for _, m := range look {
		above |= seen[m] - low
	}
	untally(seen, look)
	return above == 0 || above == 1
}
