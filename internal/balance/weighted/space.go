package weighted

import (
	"math"
	"math/bits"
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
)

// A space rules out items for which no rearrangement can make room, at a small
// part of the cost of a search.
type space struct {
	s        *solver
	grain    int32   // greatest common divisor of the sizes of the assignable items
	room     int64   // upper bound on the sum of roomOf over all members
	tooLarge []int32 // per class, the smallest size that has not fitted
}

// newSpace measures the members' room. Some item must have an eligible member,
// or the grain would be 0.
func newSpace(s *solver) *space {
	c := &space{s: s, tooLarge: slices.Repeat([]int32{math.MaxInt32}, s.classes.len())}

	for i := range s.item {
		if len(s.classes.list(s.item[i].class)) > 0 {
			c.grain = balance.GCD(c.grain, s.item[i].size)
		}
	}

	for m := range s.p.Members {
		c.room += c.roomOf(m)
	}
	return c
}

// roomOf returns how many more partitions m can take. It rounds down to a
// multiple of the grain, since no set of items can fill the remainder.
func (c *space) roomOf(m int) int64 {
	room := c.s.limit[m] - c.s.count[m]
	return int64(room - room%c.grain)
}

// exclude rules out item i, and all of its class that are at least as large.
func (c *space) exclude(i int32) {
	item := &c.s.item[i]
	c.tooLarge[item.class] = min(c.tooLarge[item.class], item.size)
}

// mayFit reports whether the members that a chain of moves from item i can
// reach have enough room between them. It subtracts its work from steps. Once
// they have run out, it assumes that the item may fit.
func (c *space) mayFit(i int32, steps *int64) bool {
	s := c.s
	item := &s.item[i]
	if int64(item.size) > c.room || item.size >= c.tooLarge[item.class] {
		return false
	}

	// Search breadth first: an item leads to its eligible members, and a member
	// to the items that it could evict.
	reached := make([]uint64, s.classes.words)
	queue := []int32{i}
	room := int64(0)
	for head := 0; head < len(queue); head++ {
		if room >= int64(item.size) || *steps < 0 {
			return true
		}

		*steps -= int64(len(reached))
		for word, eligible := range s.classes.row(s.item[queue[head]].class) {
			for fresh := eligible &^ reached[word]; fresh != 0; fresh &= fresh - 1 {
				member := word*64 + bits.TrailingZeros64(fresh)
				room += c.roomOf(member)
				queue = append(queue, s.held[member]...)
				*steps--
			}
			reached[word] |= eligible
		}
	}

	if room < int64(item.size) {
		c.exclude(i)
		return false
	}
	return true
}
