package balance

import (
	"math/bits"
	"slices"
)

// A classWord holds the arcs from one topic class to 64 members, as bit sets. A
// topic class is a set of topics with the same subscribers.
type classWord struct {
	row   uint64 // members that subscribe to the topic class
	holds uint64 // members that hold partitions of the topic class
	free  uint64 // members that hold fewer partitions than before, so adding one causes no move
	place int32  // the word covers members 64*place to 64*place+63
	first int32  // index in network.held of this word's first subscriber
}

// pair returns the index in network.held and network.owned for the subscriber
// at the given bit. Only subscribers have entries, so it counts the subscribers
// at lower bits.
func (w *classWord) pair(offset int32) int32 {
	return w.first + int32(bits.OnesCount64(w.row&(1<<uint(offset)-1)))
}

// A memberWord holds the arcs from one member to 64 topic classes, as bit sets.
type memberWord struct {
	row uint64 // topic classes that the member subscribes to
	// returns marks the topic classes of which the member holds some
	// partitions, but no more than it owned before. Removing such a partition
	// saves no move.
	returns uint64
	// saves marks the topic classes of which the member holds more partitions
	// than it owned before. Removing such a partition saves a move.
	saves uint64
	place int32 // the word covers classes 64*place to 64*place+63
}

// A network models the problem as a flow of partitions from topic classes to
// members. A class is a set of topics with the same subscribers. The network
// renumbers classes and members by ascending degree, so that bit scans find the
// nodes with the fewest options first. This avoids most searches when
// subscriptions are nested. A pair is a class and one of its subscribers.
//
// Invariants:
//
//   - held ≥ 0 for every pair.
//   - A class's assigned and unassigned partitions add up to its total.
//   - A member's load is the number of partitions that it holds.
//   - The bit sets in classWord and memberWord agree with the held and owned
//     fields.
type network struct {
	*classes
	work        *meter
	problem     *Problem
	classN      int32
	memberN     int32
	memberWords int // length in words of a bit set of members
	classWords  int // length in words of a bit set of topic classes

	number []int32 // maps the Problem's member numbers to the network's
	caller []int32 // maps the network's member numbers to the Problem's

	// The arcs of class c are row[rowStart[c]:rowStart[c+1]], and those of
	// member m are column[columnStart[m]:columnStart[m+1]]. Words without a
	// subscription are omitted.
	rowStart, columnStart []int32
	row                   []classWord
	column                []memberWord

	units       []int32 // number of partitions in each topic class
	left        []int32 // number of unassigned partitions in each topic class
	held, owned []int32 // per class and subscriber, the partitions held now and owned before
	load        []int32 // number of partitions that each member holds
	limit       []int32 // maximum load of each member in the current phase
	low, high   []int32 // lower and upper bound on each member's load

	capacities []int32 // the members' distinct capacities, ascending; 0 counts as 1
	capacity   []int32 // index in n.capacities of each member's capacity
	blocks     []block
	blockOf    []int32 // index in n.blocks of each member's subproblem
	stopped    Stage

	thresholdState
	searchState
	costState
}

// A block is a subproblem: a set of topic classes and members that can be
// solved independently. If its tie field is set, some members have two possible
// loads that are equally balanced.
type block struct {
	classes, members []int32
	tie              bool
}

// newNetwork builds the network in p's scratch memory, with every partition
// unassigned.
func newNetwork(p *Problem, topicClasses *classes, work *meter) *network {
	n := &p.memory.network
	classCount, memberCount := topicClasses.count, p.Members
	*n = network{classes: topicClasses, problem: p, work: work, classN: int32(classCount), memberN: int32(memberCount)}
	n.memberWords, n.classWords = (memberCount+63)/64, (classCount+63)/64

	mem := p.memory
	n.units = mem.int32s(classCount)
	n.left = mem.int32s(classCount)
	n.nextRow = mem.int32s(classCount)
	n.priceClass = mem.int32s(classCount)
	n.rowStart = mem.int32s(classCount + 1)
	n.classBuffer = mem.int32s(classCount)
	n.queue = mem.int32s(classCount)[:0]
	n.sources = mem.int32s(classCount)[:0]

	n.load = mem.int32s(memberCount)
	n.limit = mem.int32s(memberCount)
	n.low = mem.int32s(memberCount)
	n.high = mem.int32s(memberCount)
	n.nextColumn = mem.int32s(memberCount)
	n.priceMember = mem.int32s(memberCount)
	n.capacity = mem.int32s(memberCount)
	n.ownedBy = mem.int32s(memberCount)
	n.number = mem.int32s(memberCount)
	n.caller = mem.int32s(memberCount)
	n.columnStart = mem.int32s(memberCount + 1)
	n.blockOf = mem.int32s(memberCount)
	n.memberBuffer = mem.int32s(memberCount)

	// These have an entry for every node, including the sink.
	n.component = mem.int32s(classCount + memberCount + 1)
	n.order = mem.int32s(classCount + memberCount + 1)[:0]
	n.stack = mem.int32s(classCount + memberCount + 1)[:0]

	n.inMembers = mem.uint64s(n.memberWords)
	n.room = mem.uint64s(n.memberWords)
	n.unseenMembers = mem.uint64s(n.memberWords)
	n.target = mem.uint64s(n.memberWords)
	n.inClasses = mem.uint64s(n.classWords)
	n.unseenClasses = mem.uint64s(n.classWords)
	n.nothing = mem.uint64s(max(n.memberWords, n.classWords))

	const few = 8 // initial capacity, usually enough
	levels := func() [][]uint64 { return mem.levels.take(few)[:0] }
	n.memberLevels = levels()
	n.classLevels = levels()
	n.membersAt = levels()
	n.classesAt = levels()
	n.blocks = mem.blocks.take(few)[:0]

	n.arrange()
	n.setCapacities()
	return n
}

// arrange numbers the members and builds the adjacency bit sets of the classes
// and of the members.
func (n *network) arrange() {
	classCount, memberCount := n.count, n.problem.Members
	mem := n.problem.memory
	given := transpose(n.sets, classCount, memberCount, mem)
	n.sortMembers(given)

	// List each member's classes, in the members' new order.
	columns := rows{start: n.columnStart, words: mem.words.take(len(given.words))[:0]}
	for i, m := range n.caller {
		columns.words = append(columns.words, given.row(m)...)
		n.columnStart[i+1] = int32(len(columns.words))
	}
	n.column = mem.memberWords.take(len(columns.words))
	for i, w := range columns.words {
		n.column[i] = memberWord{row: w.bits, place: w.place}
	}

	// Transposing back yields each class's subscribers by their new numbers.
	byClass := transpose(columns, memberCount, classCount, mem)
	copy(n.rowStart, byClass.start)
	n.row = mem.classWords.take(len(byClass.words))
	pairs := int32(0)
	for i, w := range byClass.words {
		n.row[i] = classWord{row: w.bits, place: w.place, first: pairs}
		pairs += int32(bits.OnesCount64(w.bits))
	}
	n.held, n.owned = mem.int32s(int(pairs)), mem.int32s(int(pairs))

	for c := range n.classN {
		for _, t := range n.of(c) {
			n.units[c] += n.problem.Partitions[t]
		}
		n.left[c] = n.units[c]
	}
}

// sortMembers numbers the members by ascending number of classes, then by
// index.
func (n *network) sortMembers(byMember rows) {
	mem := n.problem.memory
	degree := mem.int32s(int(n.memberN))
	for m := range n.memberN {
		for _, w := range byMember.row(m) {
			degree[m] += int32(bits.OnesCount64(w.bits))
		}
		n.caller[m] = m
	}

	mem.sortByKey(n.caller, degree, n.count+1)
	for m, caller := range n.caller {
		n.number[caller] = int32(m)
	}
}

// setCapacities lists the distinct capacities and each member's index among
// them. Members of equal capacity have the same ideal load, so
// [network.thresholds] computes it once for all of them.
func (n *network) setCapacities() {
	n.capacities = []int32{1}
	if given := n.problem.Capacity; given != nil {
		n.capacities = append(n.capacities, given...)
		slices.Sort(n.capacities)
		n.capacities = slices.Compact(n.capacities)
		if n.capacities[0] == 0 {
			n.capacities = n.capacities[1:] // draining members count as capacity 1
		}
		for m, capacity := range given {
			index, _ := slices.BinarySearch(n.capacities, max(capacity, 1))
			n.capacity[n.number[m]] = int32(index)
		}
	}

	mem := n.problem.memory
	distinct := len(n.capacities)
	n.members = mem.int64s(distinct)
	n.level = mem.int64s(distinct)
	n.raised = mem.bools.take(distinct)
	n.cheapest = mem.bools.take(distinct)
}

// drains reports whether the member has capacity 0.
func (n *network) drains(member int32) bool {
	capacity := n.problem.Capacity
	return capacity != nil && capacity[n.caller[member]] == 0
}

// countOwners fills n.owned. It ignores owners that no longer subscribe to the
// topic.
//
// It looks up either each subscriber or each partition, whichever is likely to
// be faster. Either way alone makes some case of BenchmarkUnequal more than a
// fifth slower.
func (n *network) countOwners(bases []int32) {
	owner := n.problem.Owner
	if owner == nil {
		return
	}

	for class := range n.classN {
		from, to := n.pairs(class)
		if n.units[class] < (to-from)/4 {
			n.countOwnersSparse(class, bases)
			continue
		}

		counts := n.ownedBy // indexed by the caller's member numbers
		clear(counts)
		for _, t := range n.of(class) {
			tally(counts, owner[bases[t]:bases[t+1]])
		}

		// Nobody holds anything yet, so every owner can gain without a move.
		pair := from
		for i := n.rowStart[class]; i < n.rowStart[class+1]; i++ {
			word := &n.row[i]
			for rest := word.row; rest != 0; rest &= rest - 1 {
				offset := lowest(rest)
				if count := counts[n.caller[word.place*64+offset]]; count > 0 {
					word.free |= bit(offset)
					n.owned[pair] = count
				}
				pair++
			}
		}
	}
}

// countOwnersSparse counts the owners of a class that has far fewer partitions
// than subscribers.
func (n *network) countOwnersSparse(class int32, bases []int32) {
	for _, t := range n.of(class) {
		for _, owner := range n.problem.Owner[bases[t]:bases[t+1]] {
			if owner < 0 || owner >= n.memberN {
				continue
			}

			member := n.number[owner]
			word := n.wordOf(class, member>>6)
			if word != nil && word.row&bit(member) != 0 {
				word.free |= bit(member)
				n.owned[word.pair(member&63)]++
			}
		}
	}
}

// unchanged reports whether every partition stays with its previous owner.
func (n *network) unchanged() bool { return slices.Equal(n.held, n.owned) }

// wordOf returns the given 64-bit word of the class's subscriber set. It
// returns nil if none of that word's members subscribes to the class.
//
// Without the direct index here and in columnOf, BenchmarkUnequal is up to a
// fifth slower. Using sort.Search costs it up to a tenth; see "Fast paths" in
// the package comment.
func (n *network) wordOf(class, place int32) *classWord {
	low, high := n.rowStart[class], n.rowStart[class+1]
	if int(high-low) == n.memberWords { // no word is omitted
		return &n.row[low+place]
	}

	end := high
	for low < high {
		if middle := (low + high) >> 1; n.row[middle].place < place {
			low = middle + 1
		} else {
			high = middle
		}
	}
	if low == end || n.row[low].place != place {
		return nil
	}
	return &n.row[low]
}

// columnOf returns the given 64-bit word of the member's set of topic classes.
// The member must subscribe to at least one class in that word.
func (n *network) columnOf(member, place int32) *memberWord {
	low, high := n.columnStart[member], n.columnStart[member+1]
	if int(high-low) == n.classWords { // no word is omitted
		return &n.column[low+place]
	}

	for low < high {
		if middle := (low + high) >> 1; n.column[middle].place < place {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return &n.column[low]
}

// add adjusts the number of partitions that a member holds of a class, and
// updates the bit sets. The caller must update n.load and n.left.
func (n *network) add(class, member int32, word *classWord, pair, change int32) {
	owned := n.owned[pair]
	before := n.held[pair]
	after := before + change
	n.held[pair] = after

	// The bit sets are the arcs of the residual graph. While the member holds
	// fewer partitions than it owned before the rebalance, giving it one more
	// is free of moves.
	memberBit := bit(member)
	if after < owned {
		word.free |= memberBit
	} else {
		word.free &^= memberBit
	}
	if after > 0 {
		word.holds |= memberBit
	} else {
		word.holds &^= memberBit
	}

	// Taking a partition back saves a move if the member holds more than it
	// owned, and otherwise only returns it. So that arc changes only if the
	// count crosses 0 or the number owned.
	if (before > 0) != (after > 0) || (before > owned) != (after > owned) {
		column := n.columnOf(member, class>>6)
		classBit := bit(class)
		column.returns &^= classBit
		column.saves &^= classBit
		if after > owned {
			column.saves |= classBit
		} else if after > 0 {
			column.returns |= classBit
		}
	}
}

// setHeld gives a class's subscribers the counts in held, which is indexed like
// network.held, and updates their loads.
func (n *network) setHeld(class int32, held []int32) {
	for i := n.rowStart[class]; i < n.rowStart[class+1]; i++ {
		word := &n.row[i]
		for rest := word.row; rest != 0; rest &= rest - 1 {
			offset := lowest(rest)
			member := word.place*64 + offset
			pair := word.pair(offset)
			if change := held[pair] - n.held[pair]; change != 0 {
				n.add(class, member, word, pair, change)
				n.load[member] += change
			}
		}
	}
}

// voluntary counts the partitions taken from owners that still subscribe to
// them.
func (n *network) voluntary() (count int64) {
	for pair, owned := range n.owned {
		count += int64(max(0, owned-n.held[pair]))
	}
	return count
}

// focus restricts searches to the given classes and members.
func (n *network) focus(classes, members []int32) {
	clear(n.inMembers)
	clear(n.inClasses)
	for _, c := range classes {
		n.inClasses[c>>6] |= bit(c)
	}
	for _, m := range members {
		n.inMembers[m>>6] |= bit(m)
	}
}
