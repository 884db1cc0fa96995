package balance

import "math"

// costState is the state of the primal-dual minimum-cost flow algorithm, which
// minimizes partition moves. A node's price is its dual variable, also called
// its potential.
type costState struct {
	priceClass, priceMember []int32
	classesAt, membersAt    [][]uint64 // for each price, bit sets of the topic classes and members with that price
	prices                  int        // number of price levels in use
	sinkPrice               int32
	ownedBy                 []int32 // scratch space for counting each member's owned partitions
	component               []int32 // per node, its strongly connected component
	order, stack            []int32 // scratch space for a walker
	saved                   []int32 // copy of network.held, for the restore method
	base                    []int32 // each member's lower load bound before Options.Tolerance was applied, or nil
}

// minimizeMoves solves the minimum-cost flow for the topic classes and members
// passed to n.focus, with low ≤ load ≤ high. Each member first keeps its own
// partitions up to its lower bound, which costs nothing. Shortest paths then
// fill every member to its lower bound, and place the remaining partitions
// within the upper bounds. If the budget runs out, the previous flow is
// restored.
func (n *network) minimizeMoves(classes, members []int32) {
	n.save(classes)
	need, left := n.startFromOwned(classes, members)

	// Fill every member to its lower bound.
	n.costs = true
	n.sinkPrice = 0
	ok := n.ship(classes, members, need, toLow)
	left -= need

	// The upper bounds open new arcs to the sink. Giving the sink the lowest
	// price of a member with room keeps their reduced costs from being
	// negative.
	if ok && left > 0 {
		n.sinkPrice = int32(n.prices)
		for _, m := range members {
			if n.load[m] < n.high[m] {
				n.sinkPrice = min(n.sinkPrice, n.priceMember[m])
			}
		}

		steps := toHigh
		if n.base != nil {
			steps = gradually
		}
		ok = n.ship(classes, members, left, steps)
	}

	n.costs = false
	if !ok {
		n.restore(classes)
	}
}

// These are sequences of load limits. The ship method tries each limit in order
// before it accepts paths with more moves. The last limit of a sequence must be
// the highest.
var (
	toLow  = []int32{math.MinInt32}
	toHigh = []int32{math.MaxInt32}
	// This sequence raises the limits in small steps above costState.base. It
	// fills members evenly where that needs no extra move.
	gradually = []int32{0, 1, 2, 4, 8, 16, 32, math.MaxInt32}
)

// allow sets each member's load limit to base+step, clamped to its load bounds.
// The steps math.MinInt32 and math.MaxInt32 select the bounds themselves. allow
// also recomputes n.room.
func (n *network) allow(members []int32, step int32) {
	clear(n.room)
	n.work.spend(n.memberWords + len(members))
	for _, member := range members {
		switch step {
		case math.MinInt32:
			n.limit[member] = n.low[member]
		case math.MaxInt32:
			n.limit[member] = n.high[member]
		default:
			n.limit[member] = min(n.high[member], max(n.low[member], n.base[member]+step))
		}
		if n.load[member] < n.limit[member] {
			n.room[member>>6] |= bit(member)
		}
	}
}

// startFromOwned resets the flow so that members hold only their own
// partitions, up to their lower load bounds. It sets all dual prices to 0. It
// returns how many partitions members need to reach their lower bounds, and how
// many partitions are unassigned.
func (n *network) startFromOwned(classes, members []int32) (need, left int64) {
	// Take back what members hold beyond what they owned.
	for _, class := range classes {
		for i := n.rowStart[class]; i < n.rowStart[class+1]; i++ {
			word := &n.row[i]
			for rest := word.holds & n.inMembers[word.place]; rest != 0; rest &= rest - 1 {
				offset := lowest(rest)
				pair := word.pair(offset)
				if moved := n.held[pair] - n.owned[pair]; moved > 0 {
					member := word.place*64 + offset
					n.add(class, member, word, pair, -moved)
					n.left[class] += moved
					n.load[member] -= moved
				}
			}
		}
	}

	// Bring each member as close to its lower bound as its own partitions
	// allow.
	clear(n.room)
	for _, m := range members {
		n.limit[m] = n.low[m]
		if n.load[m] > n.limit[m] {
			n.trim(m)
		}
		if n.load[m] < n.limit[m] {
			n.room[m>>6] |= bit(m)
		}
	}
	n.keep(classes)

	// This flow costs nothing, so it is optimal with all prices at 0.
	for _, m := range members {
		need += int64(n.limit[m] - n.load[m])
		n.priceMember[m] = 0
	}
	for _, c := range classes {
		left += int64(n.left[c])
		n.priceClass[c] = 0
	}

	// Searches also read the level above the highest price, so it must exist.
	n.prices = 1
	n.emptyPrice(0)
	n.emptyPrice(1)
	copy(n.membersAt[0], n.inMembers)
	copy(n.classesAt[0], n.inClasses)
	return need, left
}

// emptyPrice clears the sets of members and classes with the given price.
func (n *network) emptyPrice(price int) {
	n.emptyLevel(&n.membersAt, price, n.memberWords)
	n.emptyLevel(&n.classesAt, price, n.classWords)
}

// ship assigns the needed number of partitions, along the paths with the fewest
// moves. The balance stage has shown that the partitions fit. ship returns
// false if the budget runs out.
func (n *network) ship(classes, members []int32, need int64, steps []int32) bool {
	for need > 0 {
		for _, step := range steps {
			n.allow(members, step)
			need -= n.shipCheapest(classes, members, need)
			if need == 0 {
				return true
			}
			if n.work.empty() {
				return false
			}
		}

		// No path of zero reduced cost is left, so admit paths with one more
		// move.
		if n.prices > int(n.classN+n.memberN)+2 {
			return false // no path can cost more moves than there are nodes
		}
		n.raise()
	}
	return true
}

// shipCheapest assigns as many partitions as possible along the currently
// cheapest paths, whose reduced cost is zero.
func (n *network) shipCheapest(classes, members []int32, need int64) (got int64) {
	for got < need && !n.work.empty() {
		// A path can end only at a member with room whose price is the sink's.
		clear(n.target)
		if int(n.sinkPrice) < n.prices {
			for place, priced := range n.membersAt[n.sinkPrice] {
				n.target[place] = priced & n.room[place]
			}
		}

		// Use direct arcs first, then one phase of Dinic's algorithm.
		got += n.deal(classes)
		if got == need || !n.search(classes, need-got) {
			break
		}
		got += n.blockingFlow(classes, members)
	}
	return got
}

// raise adds one to the potential (dual variable) of every node that the last
// path search did not reach.
func (n *network) raise() {
	n.sinkPrice++
	n.prices++
	n.emptyPrice(n.prices)

	lowestRaised := int32(n.prices)
	for place, rest := range n.unseenMembers {
		for ; rest != 0; rest &= rest - 1 {
			m := int32(place)*64 + lowest(rest)
			lowestRaised = min(lowestRaised, n.priceMember[m])
			n.priceMember[m]++
		}
	}
	for place, rest := range n.unseenClasses {
		for ; rest != 0; rest &= rest - 1 {
			c := int32(place)*64 + lowest(rest)
			lowestRaised = min(lowestRaised, n.priceClass[c])
			n.priceClass[c]++
		}
	}

	// Update the bit sets from the top down, so that no node is lifted twice.
	for price := int32(n.prices) - 2; price >= lowestRaised; price-- {
		lift(n.membersAt[price], n.membersAt[price+1], n.unseenMembers)
		lift(n.classesAt[price], n.classesAt[price+1], n.unseenClasses)
		n.work.spend(n.memberWords + n.classWords)
	}
}

// lift moves the nodes in mask from the first bit set to the second. The two
// sets hold the nodes with potentials p and p+1.
func lift(from, to, mask []uint64) {
	for i, nodes := range from {
		nodes &= mask[i]
		from[i] &^= nodes
		to[i] |= nodes
	}
}

// pairs returns the range of indexes in n.held and n.owned that belong to topic
// class c.
func (n *network) pairs(c int32) (from, to int32) {
	end := int32(len(n.held))
	if nextRow := n.rowStart[c+1]; int(nextRow) < len(n.row) {
		end = n.row[nextRow].first
	}
	return n.row[n.rowStart[c]].first, end
}

// save copies the current flow of the given topic classes, for
// [network.restore].
func (n *network) save(classes []int32) {
	if n.saved == nil {
		n.saved = n.problem.memory.int32s(len(n.held))
	}
	for _, c := range classes {
		from, to := n.pairs(c)
		copy(n.saved[from:to], n.held[from:to])
		n.work.spend(int(to-from) / 8) // a bulk copy handles several pairs per unit
	}
}

// restore reverts to the saved flow, and records that the solver stopped before
// it had minimized moves.
func (n *network) restore(classes []int32) {
	for _, class := range classes {
		n.setHeld(class, n.saved)
		n.left[class] = 0 // the saved flow was complete
	}
	n.stopped = Moves
}
