package weighted

import (
	"math"
	"math/bits"
)

// A space rules out items for which no rearrangement can make room, at a small
// part of the cost of a search.
type space struct {
	s        *solver
	grain    int32   // divides the size of every item, so less room is of no use
	room     int64   // at least the useful room of all members together
	tooLarge []int32 // per class, the smallest size that has not fitted
}

func newSpace(s *solver) *space {
	c := &space{s: s, tooLarge: make([]int32, s.classes.len())}
	for k := range c.tooLarge {
		c.tooLarge[k] = math.MaxInt32
	}
	for i := range s.item {
		if len(s.classes.list(s.item[i].class)) > 0 {
			c.grain = gcd(c.grain, s.item[i].size)
		}
	}
	for m := range s.p.Members {
		c.room += c.roomOf(m)
	}
	return c
}

func gcd(a, b int32) int32 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

func (c *space) roomOf(m int) int64 {
	room := c.s.limit[m] - c.s.count[m]
	return int64(room - room%c.grain)
}

// exclude rules out item i, and all of its class that are at least as large.
func (c *space) exclude(i int32) {
	x := &c.s.item[i]
	c.tooLarge[x.class] = min(c.tooLarge[x.class], x.size)
}

// mayFit reports whether the members that a chain of moves from item i can
// reach have enough room between them. It subtracts its work from steps, and
// does not follow chains once they have run out.
func (c *space) mayFit(i int32, steps *int64) bool {
	s := c.s
	x := &s.item[i]
	if int64(x.size) > c.room || x.size >= c.tooLarge[x.class] {
		return false
	}
	reached := make([]uint64, s.classes.words)
	queue := []int32{i}
	room := int64(0)
	for at := 0; at < len(queue); at++ {
		if room >= int64(x.size) || *steps < 0 {
			return true
		}
		*steps -= int64(len(reached))
		for word, eligible := range s.classes.row(s.item[queue[at]].class) {
			for w := eligible &^ reached[word]; w != 0; w &= w - 1 {
				m := word<<6 + bits.TrailingZeros64(w)
				room += c.roomOf(m)
				queue = append(queue, s.held[m]...)
				*steps--
			}
			reached[word] |= eligible
		}
	}
	if room < int64(x.size) {
		c.exclude(i)
		return false
	}
	return true
}
