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
	place int32
	first int32 // index in network.held of this word's first subscriber
}

func (w *classWord) pair(b int32) int32 {
	return w.first + int32(bits.OnesCount64(w.row&(1<<uint(b)-1)))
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
	place int32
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
	work     *meter
	problem  *Problem
	classN   int32
	memberN  int32
	memWords int // length in words of a bit set of members
	claWords int // length in words of a bit set of topic classes

	number []int32 // maps the Problem's member numbers to the network's
	caller []int32 // maps the network's member numbers to the Problem's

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

func newNetwork(p *Problem, k *classes, work *meter) *network {
	n := &p.memory.network
	*n = network{classes: k, problem: p, work: work, classN: int32(k.count), memberN: int32(p.Members)}
	C, M := k.count, p.Members
	n.memWords, n.claWords = (M+63)/64, (C+63)/64
	buffer := p.memory.int32s(8*C + 13*M + 3 + 3*(C+M+1))
	cut := func(size int) []int32 { part := buffer[:size:size]; buffer = buffer[size:]; return part }
	n.units = cut(C)
	n.left = cut(C)
	n.nextRow = cut(C)
	n.priceClass = cut(C)
	n.rowStart = cut(C + 1)
	n.load = cut(M)
	n.limit = cut(M)
	n.low = cut(M)
	n.high = cut(M)
	n.nextColumn = cut(M)
	n.priceMember = cut(M)
	n.capacity = cut(M)
	n.ownedBy = cut(M)
	n.number = cut(M)
	n.caller = cut(M)
	n.columnStart = cut(M + 1)
	n.blockOf = cut(M)
	n.component = cut(C + M + 1)
	n.order = cut(C + M + 1)[:0]
	n.stack = cut(C + M + 1)[:0]
	n.classBuffer = cut(C)
	n.queue = cut(C)[:0]
	n.sources = cut(C)[:0]
	n.memberBuffer = cut(M)

	masks := p.memory.uint64s(4*n.memWords + 2*n.claWords + max(n.memWords, n.claWords))
	cutMask := func(size int) []uint64 { part := masks[:size:size]; masks = masks[size:]; return part }
	n.inMembers = cutMask(n.memWords)
	n.room = cutMask(n.memWords)
	n.newMembers = cutMask(n.memWords)
	n.target = cutMask(n.memWords)
	n.inClasses, n.newClasses = cutMask(n.claWords), cutMask(n.claWords)
	n.nothing = masks

	const few = 8 // initial capacity, usually enough
	levels := func() [][]uint64 { return p.memory.levels.take(few)[:0] }
	n.memberLvl = levels()
	n.classLvl = levels()
	n.membersAt = levels()
	n.classesAt = levels()
	n.blocks = p.memory.blocks.take(few)[:0]

	n.arrange()
	n.setCapacities()
	return n
}

// arrange numbers the members and builds the adjacency bit sets of the classes
// and of the members.
func (n *network) arrange() {
	C, M := n.count, n.problem.Members
	mem := n.problem.memory
	given := transpose(n.sets, C, M, mem)
	n.sortMembers(given)
	columns := rows{start: n.columnStart, words: mem.words.take(len(given.words))[:0]}
	for i, m := range n.caller {
		columns.words = append(columns.words, given.row(m)...)
		n.columnStart[i+1] = int32(len(columns.words))
	}
	n.column = mem.memberWords.take(len(columns.words))
	for i, w := range columns.words {
		n.column[i] = memberWord{row: w.bits, place: w.place}
	}
	r := transpose(columns, M, C, mem)
	copy(n.rowStart, r.start)
	n.row = mem.classWords.take(len(r.words))
	pairs := int32(0)
	for i, w := range r.words {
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

// sortMembers numbers the members by ascending number of classes, then by index
// (counting sort).
func (n *network) sortMembers(r rows) {
	degree := n.problem.memory.int32s(int(n.memberN))
	place := n.problem.memory.int32s(int(n.classN) + 2)
	for m := range degree {
		for _, w := range r.row(int32(m)) {
			degree[m] += int32(bits.OnesCount64(w.bits))
		}
		place[degree[m]+1]++
	}
	for d := 1; d < len(place); d++ {
		place[d] += place[d-1]
	}
	for m, d := range degree {
		n.number[m] = place[d]
		n.caller[place[d]] = int32(m)
		place[d]++
	}
}

func (n *network) setCapacities() {
	n.capacities = []int32{1}
	if given := n.problem.Capacity; given != nil {
		n.capacities = append(n.capacities, given...)
		slices.Sort(n.capacities)
		n.capacities = slices.Compact(n.capacities)
		if n.capacities[0] == 0 {
			n.capacities = n.capacities[1:]
		}
		for m, c := range given {
			j, _ := slices.BinarySearch(n.capacities, max(c, 1))
			n.capacity[n.number[m]] = int32(j)
		}
	}
	j, mem := len(n.capacities), n.problem.memory
	n.members, n.level = mem.int64s(j), mem.int64s(j)
	n.raised, n.cheapest = mem.bools.take(j), mem.bools.take(j)
}

// countOwners fills n.owned. It ignores owners that no longer subscribe to the
// topic.
func (n *network) countOwners(bases []int32) {
	owner := n.problem.Owner
	if owner == nil {
		return
	}
	for c := range n.classN {
		from, to := n.pairs(c)
		if n.units[c] < (to-from)/4 {
			n.countOwnersSparse(c, bases)
			continue
		}
		counts := n.ownedBy // indexed by the caller's member numbers
		clear(counts)
		for _, t := range n.of(c) {
			tally(counts, owner[bases[t]:bases[t+1]])
		}
		pair := from
		for i := n.rowStart[c]; i < n.rowStart[c+1]; i++ {
			w := &n.row[i]
			for x := w.row; x != 0; x &= x - 1 {
				b := lowest(x)
				if count := counts[n.caller[w.place*64+b]]; count > 0 {
					w.free |= bit(b)
					n.owned[pair] = count
				}
				pair++
			}
		}
	}
}

// countOwnersSparse counts the owners of a class that has far fewer partitions
// than subscribers.
func (n *network) countOwnersSparse(c int32, bases []int32) {
	row := n.row[n.rowStart[c]:n.rowStart[c+1]]
	dense := len(row) == n.memWords
	for _, t := range n.of(c) {
		for _, m := range n.problem.Owner[bases[t]:bases[t+1]] {
			if uint32(m) >= uint32(n.memberN) {
				continue
			}
			m = n.number[m]
			var w *classWord
			if dense {
				w = &row[m>>6]
			} else {
				w = n.wordOf(c, m>>6)
				if w == nil {
					continue
				}
			}
			if b := bit(m); w.row&b != 0 {
				w.free |= b
				n.owned[w.pair(m&63)]++
			}
		}
	}
}

// unchanged reports whether every partition stays with its previous owner.
func (n *network) unchanged() bool { return slices.Equal(n.held, n.owned) }

// wordOf returns the given 64-bit word of class c's subscriber set. It returns
// nil if none of that word's members subscribes to c.
func (n *network) wordOf(c, place int32) *classWord {
	a, b := n.rowStart[c], n.rowStart[c+1]
	if int(b-a) == n.memWords {
		return &n.row[a+place]
	}
	end := b
	for a < b {
		if h := (a + b) >> 1; n.row[h].place < place {
			a = h + 1
		} else {
			b = h
		}
	}
	if a == end || n.row[a].place != place {
		return nil
	}
	return &n.row[a]
}

// columnOf returns the given 64-bit word of member m's set of topic classes. m
// must subscribe to at least one class in that word.
func (n *network) columnOf(m, place int32) *memberWord {
	a, b := n.columnStart[m], n.columnStart[m+1]
	if int(b-a) == n.claWords {
		return &n.column[a+place]
	}
	for a < b {
		if h := (a + b) >> 1; n.column[h].place < place {
			a = h + 1
		} else {
			b = h
		}
	}
	return &n.column[a]
}

// add adjusts the number of partitions that member m holds of class c, and
// updates the bit sets. The caller must update n.load and n.left.
func (n *network) add(c, m int32, w *classWord, pair, change int32) {
	before, owned := n.held[pair], n.owned[pair]
	after := before + change
	n.held[pair] = after
	mb := bit(m)
	if after < owned {
		w.free |= mb
	} else {
		w.free &^= mb
	}
	if after > 0 {
		w.holds |= mb
	} else {
		w.holds &^= mb
	}
	if (before > 0) != (after > 0) || (before > owned) != (after > owned) {
		q := n.columnOf(m, c>>6)
		cb := bit(c)
		q.returns &^= cb
		q.saves &^= cb
		if after > owned {
			q.saves |= cb
		} else if after > 0 {
			q.returns |= cb
		}
	}
}

// voluntary counts the partitions taken from owners that still subscribe to
// them.
func (n *network) voluntary() (count int64) {
	for e, o := range n.owned {
		count += int64(max(0, o-n.held[e]))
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
