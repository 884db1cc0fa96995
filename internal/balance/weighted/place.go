package weighted

import "math"

// keep leaves items with their previous owners where that is allowed. An owner
// above its partition limit loses its lightest items.
func (s *solver) keep() {
	for i := len(s.item) - 1; i >= 0; i-- {
		x := &s.item[i]
		if x.home == None {
			continue
		}
		if s.count[x.home] > s.limit[x.home]-x.size {
			x.home = None
			continue
		}
		x.owner = x.home
		s.load[x.home] += x.weight
		s.count[x.home] += x.size
	}
	for i := range s.item {
		if o := s.item[i].owner; o != None {
			s.held[o] = append(s.held[o], int32(i))
			if s.item[i].own < s.item[i].size {
				s.cause[i] = cause{reason: Joined, step: s.step, member: o, giver: None}
			}
		}
	}
	s.step++
	for m := range s.ratio {
		s.ratio[m] = float64(s.load[m]) / s.capacity[m]
	}
}

// place assigns the unowned items, heaviest first.
func (s *solver) place() {
	var full []int32
	next := newQueue(s)
	for i := int32(len(s.item)) - 1; i >= 0; i-- {
		x := &s.item[i]
		if x.owner != None {
			continue
		}
		if s.checkCancelled() {
			return
		}
		if next == nil || next.like != nil && !alike(x, next.like) {
			next = runQueue(s, i)
		}
		if next != nil {
			s.proposal = append(s.proposal[:0], hop{i, next.first()})
			s.apply(Placed, next.first(), s.proposal)
			next.sink(0)
		} else if m := s.choose(i); m != None {
			s.proposal = append(s.proposal[:0], hop{i, m})
			s.apply(Placed, m, s.proposal)
		} else if len(s.classes.list(x.class)) > 0 {
			full = append(full, i)
		}
	}
	if len(full) == 0 {
		return
	}
	room := newSearch(s)
	for _, i := range full {
		if s.checkCancelled() {
			return
		}
		placed := room.makeRoom(i)
		if !placed && (!s.ownersFirst || s.ownerDrains(i)) { // placeLate gets the others
			s.lastResort(i)
		}
	}
}

// ownerDrains reports whether item i's previous owner is draining, and is still
// eligible for it.
func (s *solver) ownerDrains(i int32) bool {
	x := &s.item[i]
	m := s.p.owner(s.parts[x.first])
	return m != None && s.drains[m] && s.classes.allows(x.class, m)
}

// displacesDrained reports whether an item of a draining member is unassigned,
// while an item from elsewhere takes up room on such a member.
func (s *solver) displacesDrained() bool {
	dropped, intruded := false, false
	for i := range int32(len(s.item)) {
		m := s.item[i].owner
		if s.ownerDrains(i) {
			dropped = dropped || m == None
		} else {
			intruded = intruded || m != None && s.drains[m]
		}
	}
	return dropped && intruded
}

// placeLate retries the unassigned items, since later moves may have made room.
func (s *solver) placeLate() {
	if !s.limited || s.cancelled {
		return
	}
	for i := int32(len(s.item)) - 1; i >= 0; i-- {
		if s.item[i].owner != None || len(s.classes.list(s.item[i].class)) == 0 {
			continue
		}
		if m := s.choose(i); m != None {
			s.proposal = append(s.proposal[:0], hop{i, m})
			s.apply(Placed, m, s.proposal)
		} else {
			s.lastResort(i)
		}
	}
}

// choose returns the best member with room for item i, or None. Among members
// that would not be overloaded, the highest preference score wins. Ties go to
// the lowest resulting load/capacity, and then to the fewest partitions.
func (s *solver) choose(i int32) int32 {
	x := &s.item[i]
	best := int32(None)
	ratio := 0.0
	var preference int64
	for _, m := range s.classes.list(x.class) {
		if s.count[m] > s.limit[m]-x.size {
			continue
		}
		r, l := s.ratioWith(m, x.weight), int64(math.MinInt64)
		if s.p.Prefer != nil && float64(s.load[m]+x.weight) <= s.goal(m) {
			l = s.preference(i, m)
		}
		if best == None || l > preference || l == preference && (r < ratio || r == ratio && s.fewer(m, best)) {
			best = m
			ratio = r
			preference = l
		}
	}
	return best
}

// fewer reports whether m has fewer partitions than another member, relative to
// their capacities.
func (s *solver) fewer(m, than int32) bool {
	return float64(float64(s.count[m])*s.capacity[than]) < float64(float64(s.count[than])*s.capacity[m])
}

// lastResort gives an item that fits nowhere else to an eligible draining
// member. It prefers one that is not leaving, and then the previous owner.
func (s *solver) lastResort(i int32) {
	x := &s.item[i]
	var members []int32
	for m := range int32(s.p.Members) {
		if s.drains[m] && s.classes.allows(x.class, m) && s.count[m] <= s.limit[m]-x.size {
			members = append(members, m)
		}
	}
	best := int32(None)
	for _, m := range s.p.staying(members) {
		if m == s.p.owner(s.parts[x.first]) {
			best = m
			break
		}
		if best == None || s.fewer(m, best) {
			best = m
		}
	}
	if best != None {
		s.proposal = append(s.proposal[:0], hop{i, best})
		s.apply(Placed, best, s.proposal)
	}
}
