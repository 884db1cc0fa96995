package weighted

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
)

// classes holds the distinct sets of eligible members, each as a row of bits.
// Classes are numbered by first appearance, until the order method renumbers
// them.
type classes struct {
	words  int
	rows   []uint64 // per class, the bit set of eligible members
	usable []uint64 // like rows, but without draining members unless the class has no others
	table  []int32  // hash table with linear probing; a slot holds a class number plus 1
	// The members that may get items of class k are
	// members[start[k]:start[k+1]].
	start   []int32
	members []int32
}

func newClasses(words int) *classes {
	return &classes{words: max(1, words), table: make([]int32, 64)}
}

func (c *classes) len() int { return len(c.rows) / c.words }

// row returns the bit set of the members that are eligible for class k.
func (c *classes) row(k int32) []uint64 {
	return c.rows[int(k)*c.words : (int(k)+1)*c.words]
}

// usableRow returns the bit set of the members that may get items of class k.
func (c *classes) usableRow(k int32) []uint64 {
	return c.usable[int(k)*c.words : (int(k)+1)*c.words]
}

// number returns the class number for a bit set of eligible members. It adds
// the class if the set is new.
//
// A Go map in place of the hash table makes BenchmarkSolve with shape=single
// up to a quarter slower.
func (c *classes) number(row []uint64) int32 {
	// Keeping the table at most half full keeps the probes short.
	if 2*c.len() >= len(c.table) {
		c.grow()
	}

	for slot := c.slot(row); ; slot = (slot + 1) & (len(c.table) - 1) {
		class := c.table[slot] - 1
		if class < 0 {
			class = int32(c.len())
			c.rows = append(c.rows, row...)
			c.table[slot] = class + 1
			return class
		}
		if slices.Equal(c.row(class), row) {
			return class
		}
	}
}

// slot returns where the probe for a row starts. The hash multiplies by 2⁶⁴
// divided by the golden ratio, which mixes the high bits best. The rotation, by
// an arbitrary amount, brings those bits down again for the next word.
func (c *classes) slot(row []uint64) int {
	h := uint64(len(row))
	for _, w := range row {
		h = (bits.RotateLeft64(h, 23) ^ w) * 0x9e3779b97f4a7c15
	}
	return int(h>>32) & (len(c.table) - 1)
}

// grow rebuilds the table at four times its size. The size must be a power of
// two, because slots wrap around with a mask.
func (c *classes) grow() {
	c.table = make([]int32, 4*len(c.table))
	for class := range int32(c.len()) {
		slot := c.slot(c.row(class))
		for c.table[slot] != 0 {
			slot = (slot + 1) & (len(c.table) - 1)
		}
		c.table[slot] = class + 1
	}
}

// of returns each partition's class, which identifies its set of eligible
// members.
func (c *classes) of(problem *Problem) []int32 {
	all := make([]uint64, c.words)
	for m := range problem.Members {
		setBit(all, m)
	}

	classOf := make([]int32, 0, problem.Base(len(problem.Partitions)))
	subscribed := make([]uint64, c.words)
	row := make([]uint64, c.words)
	for topic, count := range problem.Partitions {
		copy(subscribed, all)
		if problem.Start != nil {
			clear(subscribed)
			for _, m := range problem.Subscribers[problem.Start[topic]:problem.Start[topic+1]] {
				setBit(subscribed, int(m))
			}
		}

		// Without per-partition eligibility, a topic has one class. An empty
		// topic must not add a class.
		if problem.Eligible == nil || problem.Members == 0 {
			class := int32(-1)
			if count > 0 {
				class = c.number(subscribed)
			}
			for range count {
				classOf = append(classOf, class)
			}
			continue
		}

		// Neighbouring partitions tend to have equal rows.
		var previous []uint64
		var class int32
		for range count {
			offset := len(classOf) * c.words
			if eligible := problem.Eligible[offset : offset+c.words]; !slices.Equal(eligible, previous) {
				for j, word := range eligible {
					row[j] = word & subscribed[j]
				}
				class = c.number(row)
				previous = eligible
			}
			classOf = append(classOf, class)
		}
	}
	return classOf
}

// order renumbers the classes, heaviest first, and returns the new number of
// each class. Water-filling visits the classes in that order.
func (c *classes) order(weight []float64) []int32 {
	old := balance.UpTo[int32](c.len())
	slices.SortFunc(old, func(a, b int32) int { return cmp.Or(cmp.Compare(weight[b], weight[a]), cmp.Compare(a, b)) })

	rows := make([]uint64, 0, len(c.rows))
	number := make([]int32, len(old))
	for rank, class := range old {
		rows = append(rows, c.row(class)...)
		number[class] = int32(rank)
	}
	c.rows = rows
	c.table = nil // it holds the old numbers
	return number
}

// close fills c.usable and the member list of each class. No class may be added
// afterwards.
func (c *classes) close(capacity []int32, leaving []bool) {
	draining := make([]uint64, c.words)
	departing := make([]uint64, c.words)
	for m := range capacity {
		if capacity[m] == 0 {
			setBit(draining, m)
		}
		if leaving != nil && leaving[m] {
			setBit(departing, m)
		}
	}

	c.usable = slices.Clone(c.rows)
	c.start = make([]int32, 1, c.len()+1)
	for class := range int32(c.len()) {
		// If all members drain, standbys still come before leaving members.
		row := c.usableRow(class)
		avoid(row, draining)
		avoid(row, departing)

		for j, word := range row {
			for ; word != 0; word &= word - 1 { // clears the lowest set bit
				c.members = append(c.members, int32(j*64+bits.TrailingZeros64(word)))
			}
		}
		c.start = append(c.start, int32(len(c.members)))
	}
}

// setBit adds a member to a bit set.
func setBit(row []uint64, member int) { row[uint(member)/64] |= 1 << (uint(member) % 64) }

// hasBit reports whether a member is in a bit set.
func hasBit(row []uint64, member int) bool { return row[uint(member)/64]&(1<<(uint(member)%64)) != 0 }

// avoid removes some members from a row, unless it has no others.
func avoid(row, members []uint64) {
	others := uint64(0)
	for j := range row {
		others |= row[j] &^ members[j]
	}
	if others == 0 {
		return
	}

	for j := range row {
		row[j] &^= members[j]
	}
}

// list returns the members that may get items of class k, in ascending order.
func (c *classes) list(k int32) []int32 { return c.members[c.start[k]:c.start[k+1]] }

// has reports whether member m may get items of class k.
func (c *classes) has(k, m int32) bool {
	return hasBit(c.usableRow(k), int(m))
}

// allows reports whether m is eligible for class k, even if m is draining.
func (c *classes) allows(k, m int32) bool {
	return hasBit(c.row(k), int(m))
}

// classify returns the problem's closed classes, and the class of each
// partition. See [classes.close] for the arguments.
func (p *Problem) classify(capacity []int32, leaving []bool) (_ *classes, classOf []int32) {
	classes := newClasses(p.Words())
	classOf = classes.of(p)
	classes.close(capacity, leaving)
	return classes, classOf
}
