package balance

import "math/bits"

// A smoother is a cheap heuristic that spreads each topic class evenly over its
// subscribers. If a member holds at least two more partitions of a class than
// another member, the smoother transfers or swaps one partition. Neither
// balance nor the number of moves gets worse.
type smoother struct {
	*network
	share *meter
}

// smooth spreads topics more evenly over members, with a budget proportional to
// the group's size. The first pass handles only members that hold more than
// twice an even share.
func (n *network) smooth(partitions int) {
	share := min(n.work.left, int64(3*partitions+4*len(n.held)))
	s := &smoother{network: n, share: &meter{left: share}}
	for _, j := range n.blocks {
		if len(j.members) < 2 || len(j.classes) == 0 {
			continue
		}
		n.focus(j.classes, j.members)
		for pass := 0; pass < 3 && !s.share.empty(); pass++ {
			changed := false
			for _, c := range j.classes {
				if s.share.empty() {
					break
				}
				changed = s.class(c, pass == 0) || changed
			}
			if !changed && pass > 0 {
				break
			}
		}
	}
	n.work.spend(int(share - s.share.left))
	if n.work.empty() {
		n.stopped = Spread
	}
}

// class moves partitions of topic class c away from members that hold more than
// an even share.
func (s *smoother) class(c int32, worst bool) (changed bool) {
	row := s.row[s.rowStart[c]:s.rowStart[c+1]]
	able := int32(0)
	for i := range row {
		able += int32(bits.OnesCount64(row[i].row & s.inMembers[row[i].place]))
	}
	s.share.spend(2 * len(row))
	if able < 2 {
		return false
	}
	even := (s.units[c] + able - 1) / able
	if worst {
		even *= 2
	}
	for i := range row {
		w := &row[i]
		for x := w.holds & s.inMembers[w.place]; x != 0; x &= x - 1 {
			b := lowest(x)
			pair := w.pair(b)
			s.share.spend(3)
			for s.held[pair] > even && !s.share.empty() {
				if !s.relieve(c, w.place*64+b, w, pair) {
					break
				}
				changed = true
			}
		}
	}
	return changed
}

// relieve tries to move a partition of topic class c to a member that holds at
// least two fewer partitions of that class.
func (s *smoother) relieve(c, from int32, w *classWord, pair int32) bool {
	row := s.row[s.rowStart[c]:s.rowStart[c+1]]
	most := s.held[pair] - 2
	cost := s.lessCost(pair)
	first := int(uint32(from) % uint32(len(row))) // different givers start their search at different members
	for k := range row {
		v := &row[(first+k)%len(row)]
		for x := v.row & s.inMembers[v.place]; x != 0; x &= x - 1 {
			b := lowest(x)
			to, other := v.place*64+b, v.pair(b)
			if s.share.empty() {
				return false
			}
			s.share.spend(3)
			if s.held[other] > most {
				continue
			}
			moves := cost + s.moreCost(other)
			if moves <= 0 && s.passes(from, to) {
				s.load[from]--
				s.load[to]++
			} else if !s.swap(to, from, moves) {
				continue
			}
			s.add(c, from, w, pair, -1)
			s.add(c, to, v, other, 1)
			return true
		}
	}
	return false
}

// passes reports whether a partition can move between the two members without
// worsening balance.
func (s *smoother) passes(from, to int32) bool {
	if s.problem.Host != nil || s.load[from] == s.low[from] || s.load[to] == s.high[to] {
		return false
	}
	a, b := int64(s.capacities[s.capacity[from]]), int64(s.capacities[s.capacity[to]])
	return (2*int64(s.load[from])-1)*b >= (2*int64(s.load[to])+1)*a
}

func (s *smoother) lessCost(pair int32) int {
	if s.held[pair] > s.owned[pair] {
		return -1
	}
	return 0
}

func (s *smoother) moreCost(pair int32) int {
	if s.held[pair] < s.owned[pair] {
		return 0
	}
	return 1
}

// swap completes a swap by moving one partition back between the two members.
// It picks a topic class of which the giver holds more partitions than the
// receiver. The moves argument is the cost of the swap's first half. The two
// halves together must add no move.
func (s *smoother) swap(from, to int32, moves int) bool {
	a, b := s.column[s.columnStart[from]:s.columnStart[from+1]], s.column[s.columnStart[to]:s.columnStart[to+1]]
	s.share.spend(2 * min(len(a), len(b)))
	for i, j := 0, 0; i < len(a) && j < len(b); {
		u, v := &a[i], &b[j]
		if u.place != v.place {
			if u.place < v.place {
				i++
			} else {
				j++
			}
			continue
		}
		i, j = i+1, j+1
		hold := u.saves
		if moves < 2 { // If the first half costs 2 or more, the second half must save a move.
			hold |= u.returns
		}
		for x := hold & v.row & s.inClasses[u.place]; x != 0; x &= x - 1 {
			c := u.place*64 + lowest(x)
			wa, wb := s.wordOf(c, from>>6), s.wordOf(c, to>>6)
			pa, pb := wa.pair(from&63), wb.pair(to&63)
			s.share.spend(12)
			if s.held[pb] < s.held[pa] && moves+s.lessCost(pa)+s.moreCost(pb) <= 0 {
				s.add(c, from, wa, pa, -1)
				s.add(c, to, wb, pb, 1)
				return true
			}
			if s.share.empty() {
				return false
			}
		}
	}
	return false
}
