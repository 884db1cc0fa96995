package weighted

// revertNeedless undoes moves that proved unnecessary, heaviest first. An item
// returns to its previous owner if mayReturn allows that. The owner may give up
// a newly gained item in exchange.
func (s *solver) revertNeedless() {
	for i := int32(len(s.item)) - 1; i >= 0; i-- {
		x := &s.item[i]
		if x.home == None || x.home == x.owner || x.owner == None {
			continue
		}
		if s.mustStop("return") {
			return
		}
		home, now := x.home, x.owner
		if s.mayReturn(home, now, x.weight) && s.count[home] <= s.limit[home]-x.size {
			s.goHome(hop{i, home})
			continue
		}
		s.spend(len(s.held[home]))
		best := int32(None)
		for _, j := range s.held[home] {
			y := &s.item[j]
			if y.home == home || !s.classes.has(y.class, now) || !s.mayReturn(home, now, x.weight-y.weight) {
				continue
			}
			if best == None || y.home == now && s.item[best].home != now {
				best = j
			}
		}
		if best == None {
			continue
		}
		s.proposal = append(s.proposal[:0], hop{i, home}, hop{best, now})
		if cost, allowed := s.price(s.proposal); cost <= 0 && allowed && s.fits(now, home, s.proposal) {
			s.apply(Returned, home, s.proposal)
		}
	}
}

// goHome returns an item to its previous owner.
func (s *solver) goHome(h hop) {
	s.proposal = append(s.proposal[:0], h)
	s.apply(0, h.to, s.proposal)
	if x := &s.item[h.item]; x.own < x.size {
		s.cause[h.item].reason = Joined // the item's partitions that had other owners still move
	}
}

// mayReturn reports whether weight w may move from the current owner (now) back
// to the previous owner (home). The larger of their load/capacity ratios must
// not rise, unless both members stay within their tolerated loads.
func (s *solver) mayReturn(home, now int32, w int64) bool {
	rh, rn := s.ratioWith(home, w), s.ratioWith(now, -w)
	t := s.o.tolerance
	if t > 0 && s.load[now]-w < s.load[now] && float64(s.load[now]-w) < float64(s.target[now]*(1-t)) &&
		rn < s.ratio[home] {
		return false // the giver would fall too far below its target
	}
	if max(rh, rn) <= max(s.ratio[home], s.ratio[now]) {
		return true
	}
	return t > 0 && float64(s.load[home]+w) <= s.goal(home) && float64(s.load[now]-w) <= s.goal(now)
}
