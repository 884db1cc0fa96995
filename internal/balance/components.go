package balance

import "slices"

// fewestMoves minimizes partition moves in each independent subproblem, without
// worsening balance.
func (n *network) fewestMoves() {
	for _, sub := range n.blocks {
		if n.work.empty() {
			n.stopped = Moves
			return
		}
		if len(sub.members) < 2 || len(sub.classes) == 0 || n.movesAreMinimal(sub.classes, sub.members) {
			continue
		}

		// Two balanced flows differ by cycles, and every cycle lies within one
		// strongly connected component.
		n.focus(sub.classes, sub.members)
		parts := n.components(sub)
		for _, part := range parts {
			if n.work.empty() {
				n.stopped = Moves
				return
			}
			if len(part.members) < 2 || len(part.classes) == 0 || len(part.classes) == 1 && !part.tie {
				continue // only one distribution is possible, so there is nothing to optimize
			}

			// A single component is the whole block, which was checked above.
			if len(parts) == 1 || !n.movesAreMinimal(part.classes, part.members) {
				n.focus(part.classes, part.members)
				n.minimizeMoves(part.classes, part.members)
			}
		}
	}
}

// ranges narrows each member's load bounds to the loads that the member has in
// at least one optimal assignment.
func (n *network) ranges() {
	for _, sub := range n.blocks {
		if sub.tie {
			n.focus(sub.classes, sub.members)
			n.components(sub) // narrows the bounds as a side effect
		}
	}
}

// movesAreMinimal reports whether owners keep as many partitions as their load
// bounds allow. The check ignores subscriptions, so moves may be minimal even
// if it returns false.
func (n *network) movesAreMinimal(classes, members []int32) bool {
	owned := n.ownedBy
	for _, m := range members {
		owned[m] = 0
	}
	included := n.unseenMembers
	clear(included)
	for _, m := range members {
		included[m>>6] |= bit(m)
	}
	n.work.spend(len(classes) + 3*len(members))

	// Count what each member owned, and how much of that the flow keeps.
	var kept, units int64
	for _, class := range classes {
		units += int64(n.units[class])
		n.work.spend(int(n.rowStart[class+1] - n.rowStart[class]))
		for i := n.rowStart[class]; i < n.rowStart[class+1]; i++ {
			word := &n.row[i]
			for rest := (word.holds | word.free) & included[word.place]; rest != 0; rest &= rest - 1 {
				offset := lowest(rest)
				pair := word.pair(offset)
				count := n.owned[pair]
				owned[word.place*64+offset] += count
				kept += int64(min(count, n.held[pair]))
			}
		}
	}

	// At best, each owner keeps its partitions up to its lower bound. Owners
	// can keep more only from the units that the lower bounds leave over.
	var upToLow, aboveLow, lowSum int64
	for _, m := range members {
		lowSum += int64(n.low[m])
		upToLow += int64(min(owned[m], n.low[m]))
		if owned[m] > n.low[m] {
			aboveLow += int64(min(owned[m], n.high[m]) - n.low[m])
		}
	}
	return kept == upToLow+min(aboveLow, units-lowSum)
}

// A walker finds the strongly connected components of the residual network with
// Kosaraju's algorithm. Arcs lead from a topic class to its subscribers, and
// from a member to the classes of its partitions. A member has an arc to the
// sink if its load may rise, and an arc from the sink if its load may fall.
// Nodes are numbered in this order: classes, members, the sink.
type walker struct {
	*network
	sink          int32
	up, down      []uint64 // members whose load may rise, and members whose load may fall
	sinkUnseen    bool     // the current pass has yet to visit the sink
	sinkPlace     int      // next word of down in which to look for the sink's successors
	componentN    int32    // number of components found so far
	sinkComponent int32    // component of the sink, or -1
	order, stack  []int32  // the finished nodes in postorder, and the nodes being visited
}

// components splits a subproblem into the strongly connected components of its
// residual network. The caller must have called n.focus for it. No optimally
// balanced assignment sends partitions between components. Member loads can
// vary only in the component that contains the sink, which is marked by
// block.tie. For members of other components, both load bounds are set to the
// current load.
func (n *network) components(sub block) []block {
	// No flow search is running, so the walker can borrow its bit sets.
	walk := &walker{
		network: n, sink: n.classN + n.memberN, sinkComponent: -1,
		up: n.room, down: n.target, order: n.order[:0], stack: n.stack[:0],
	}
	clear(walk.up)
	clear(walk.down)
	for _, m := range sub.members {
		if n.load[m] < n.high[m] {
			walk.up[m>>6] |= bit(m)
		}
		if n.load[m] > n.low[m] {
			walk.down[m>>6] |= bit(m)
		}
	}

	walk.forward(sub)
	walk.backward(sub)
	n.order, n.stack = walk.order, walk.stack

	for _, m := range sub.members {
		if n.component[n.classN+m] != walk.sinkComponent {
			n.low[m], n.high[m] = n.load[m], n.load[m] // this load is the same in every optimal assignment
		}
	}
	return walk.lists(sub)
}

// enterMember marks the lowest member in one word of a bit set as visited, and
// pushes it on the stack.
func (w *walker) enterMember(place int, members uint64) {
	offset := lowest(members)
	w.unseenMembers[place] &^= bit(offset)
	w.stack = append(w.stack, w.classN+int32(place)*64+offset)
}

// enterClass is like enterMember, for a class.
func (w *walker) enterClass(place int, classes uint64) {
	offset := lowest(classes)
	w.unseenClasses[place] &^= bit(offset)
	w.stack = append(w.stack, int32(place)*64+offset)
}

// forward lists the nodes in depth-first postorder.
func (w *walker) forward(sub block) {
	copy(w.unseenMembers, w.inMembers)
	copy(w.unseenClasses, w.inClasses)
	w.sinkUnseen = sub.tie // without a tie no load can change, so the sink has no arcs
	w.sinkPlace = 0
	for _, c := range sub.classes {
		w.nextRow[c] = w.rowStart[c]
	}
	for _, m := range sub.members {
		w.nextColumn[m] = w.columnStart[m]
	}
	w.work.spend(2 * (len(sub.classes) + len(sub.members) + w.memberWords + w.classWords))

	// Start a search from each node that no earlier search has visited.
	for _, c := range sub.classes {
		if has(w.unseenClasses, c) {
			w.enterClass(int(c>>6), bit(c))
			w.walk()
		}
	}
	for _, m := range sub.members {
		if has(w.unseenMembers, m) {
			w.enterMember(int(m>>6), bit(m))
			w.walk()
		}
	}
}

// walk searches depth first until the stack is empty. It appends a node to
// w.order once the node has no unvisited successor.
func (w *walker) walk() {
	for len(w.stack) > 0 {
		node := w.stack[len(w.stack)-1]
		if !w.descend(node) {
			w.order = append(w.order, node)
			w.stack = w.stack[:len(w.stack)-1]
		}
	}
}

// descend pushes one unvisited successor of a node, and reports whether it
// found one. The next call for that node resumes at the same word.
func (w *walker) descend(node int32) bool {
	switch {
	case node < w.classN:
		// A class leads to its subscribers.
		from := w.nextRow[node]
		for i := from; i < w.rowStart[node+1]; i++ {
			word := &w.row[i]
			if unseen := word.row & w.unseenMembers[word.place]; unseen != 0 {
				w.nextRow[node] = i
				w.enterMember(int(word.place), unseen)
				return true
			}
		}
		w.nextRow[node] = w.rowStart[node+1]
		w.work.spend(int(w.rowStart[node+1]-from) + 1)

	case node < w.sink:
		// A member leads to the sink if its load may rise, and to the classes
		// of which it holds partitions.
		member := node - w.classN
		if w.sinkUnseen && has(w.up, member) {
			w.sinkUnseen = false
			w.stack = append(w.stack, w.sink)
			return true
		}

		from := w.nextColumn[member]
		for i := from; i < w.columnStart[member+1]; i++ {
			word := &w.column[i]
			if unseen := (word.returns | word.saves) & w.unseenClasses[word.place]; unseen != 0 {
				w.nextColumn[member] = i
				w.enterClass(int(word.place), unseen)
				return true
			}
		}
		w.nextColumn[member] = w.columnStart[member+1]
		w.work.spend(int(w.columnStart[member+1]-from) + 1)

	default:
		// The sink leads to the members whose load may fall.
		for ; w.sinkPlace < w.memberWords; w.sinkPlace++ {
			if unseen := w.down[w.sinkPlace] & w.unseenMembers[w.sinkPlace]; unseen != 0 {
				w.enterMember(w.sinkPlace, unseen)
				return true
			}
		}
	}
	return false
}

// backward numbers the components by following reversed arcs, in reverse
// postorder.
func (w *walker) backward(sub block) {
	copy(w.unseenMembers, w.inMembers)
	copy(w.unseenClasses, w.inClasses)
	w.sinkUnseen = sub.tie

	for _, root := range slices.Backward(w.order) {
		// Each node that is still unvisited starts a new component.
		switch {
		case root < w.classN:
			if !has(w.unseenClasses, root) {
				continue
			}
			w.enterClass(int(root>>6), bit(root))
		case root < w.sink:
			member := root - w.classN
			if !has(w.unseenMembers, member) {
				continue
			}
			w.enterMember(int(member>>6), bit(member))
		default:
			if !w.sinkUnseen {
				continue
			}
			w.sinkUnseen = false
			w.stack = append(w.stack, w.sink)
		}

		// The component consists of the unvisited nodes that can reach the
		// root.
		for len(w.stack) > 0 {
			node := w.stack[len(w.stack)-1]
			w.stack = w.stack[:len(w.stack)-1]
			w.component[node] = w.componentN
			w.ascend(node)
		}
		w.componentN++
	}
}

// ascend pushes all unvisited predecessors of a node.
func (w *walker) ascend(node int32) {
	switch {
	case node < w.classN:
		// A class is reached from the members that hold its partitions.
		w.work.spend(int(w.rowStart[node+1] - w.rowStart[node]))
		for i := w.rowStart[node]; i < w.rowStart[node+1]; i++ {
			word := &w.row[i]
			for rest := word.holds & w.unseenMembers[word.place]; rest != 0; rest &= rest - 1 {
				w.enterMember(int(word.place), rest)
			}
		}

	case node < w.sink:
		// A member is reached from the classes that it subscribes to, and from
		// the sink if its load may fall.
		member := node - w.classN
		w.work.spend(int(w.columnStart[member+1] - w.columnStart[member]))
		for i := w.columnStart[member]; i < w.columnStart[member+1]; i++ {
			word := &w.column[i]
			for rest := word.row & w.unseenClasses[word.place]; rest != 0; rest &= rest - 1 {
				w.enterClass(int(word.place), rest)
			}
		}
		if w.sinkUnseen && has(w.down, member) {
			w.sinkUnseen = false
			w.stack = append(w.stack, w.sink)
		}

	default:
		// The sink is reached from the members whose load may rise.
		w.sinkComponent = w.componentN
		for place, up := range w.up {
			for rest := up & w.unseenMembers[place]; rest != 0; rest &= rest - 1 {
				w.enterMember(place, rest)
			}
		}
	}
}

// lists sorts the block's classes and members by component, in place, and
// returns one block for each component.
func (w *walker) lists(sub block) []block {
	mem := w.problem.memory
	count := int(w.componentN)
	classStart := mem.sortByKey(sub.classes, w.component, count)
	memberStart := mem.sortByKey(sub.members, w.component[w.classN:], count)

	parts := mem.blocks.take(count)
	for i := range parts {
		parts[i] = block{
			classes: sub.classes[classStart[i]:classStart[i+1]],
			members: sub.members[memberStart[i]:memberStart[i+1]],
			tie:     int32(i) == w.sinkComponent,
		}
	}
	return parts
}
