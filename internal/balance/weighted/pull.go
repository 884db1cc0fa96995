package weighted

import (
	"cmp"
	"slices"
)

// pull moves items to members that are far below their target loads, least
// loaded first. With a tolerance, a new member could otherwise stay idle
// because no member counts as overloaded. A member's transfers are undone
// unless their weight exceeds Options.Gain plus the measurement noise.
func (s *solver) pull() {
	below := max(s.o.tolerance, s.o.gain, s.o.noise)
	var list []int32
	for b := range int32(s.p.Members) {
		if s.target[b] > 0 && float64(s.load[b])+s.noiseBand(s.held[b]) < float64(s.target[b]*(1-below)) {
			list = append(list, b)
		}
	}
	share := func(m int32) float64 { return float64(s.load[m]) / s.target[m] }
	slices.SortFunc(list, func(a, b int32) int { return cmp.Or(cmp.Compare(share(a), share(b)), cmp.Compare(a, b)) })
	givers := make([]int32, s.p.Members)
	for m := range givers {
		givers[m] = int32(m)
	}
	least := float64(s.leastWeight())
	for _, b := range list {
		if s.target[b]-float64(s.load[b]) < least {
			continue // no item fits
		}
		s.spend(16 * len(givers))
		if s.mustStop("newcomers") {
			return
		}
		mark, before := len(s.journal), s.load[b]
		idle := float64(s.load[b]) < s.target[b]/2
		slices.SortFunc(givers, func(x, y int32) int { return cmp.Or(cmp.Compare(s.ratio[y], s.ratio[x]), cmp.Compare(x, y)) })
		s.fill(b, givers, s.pickSpare)
		if idle {
			s.fill(b, givers, s.pickHeavier)
		}
		s.given = s.given[:0]
		for _, e := range s.journal[mark:] {
			s.given = append(s.given, e.item)
		}
		if float64(s.load[b]-before) <= float64(s.o.gain*s.target[b])+s.noiseBand(s.given) {
			s.undo(mark)
		}
	}
}

// fill moves items to member b, taking one item from each giver in turn. It
// stops when b is near its target load or no giver has a suitable item.
func (s *solver) fill(b int32, givers []int32, choose func(a, b int32, room float64) int32) {
	for more := true; more; {
		more = false
		for _, a := range givers {
			room := s.target[b] - float64(s.load[b])
			if room <= float64(s.target[b]*s.o.tolerance) || s.mustStop("newcomers") {
				return
			}
			if a == b || s.ratio[a] <= s.ratio[b] {
				continue
			}
			i := choose(a, b, room)
			if i == None {
				continue
			}
			w := s.item[i].weight
			if float64(w) > room || s.ratioWith(b, w) >= s.ratio[a] || s.count[b] > s.limit[b]-s.item[i].size {
				continue
			}
			s.proposal = append(s.proposal[:0], hop{i, b})
			if _, allowed := s.price(s.proposal); allowed {
				s.apply(Pulled, b, s.proposal)
				more = true
			}
		}
	}
}

// pickSpare picks an item that member a can give up while staying near its
// target.
func (s *solver) pickSpare(a, b int32, room float64) int32 {
	spare := float64(s.load[a]) - s.target[a] + float64(s.target[a]*max(s.o.tolerance, s.o.gain/2))
	return s.pick(a, b, min(room, spare), false)
}

// pickHeavier picks an item heavy enough to bring member a down to its target
// load. It returns None if member b would then have a higher load/capacity than
// a.
func (s *solver) pickHeavier(a, b int32, _ float64) int32 {
	i := s.pick(a, b, max(1, float64(s.load[a])-s.target[a]), true)
	if i != None && s.ratioWith(b, s.item[i].weight) > s.ratioWith(a, -s.item[i].weight) {
		return None
	}
	return i
}
