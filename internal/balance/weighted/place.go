package weighted

import "math"

// keep leaves items with their previous owners where that is allowed. An owner
// above its partition limit loses its lightest items.
func (s *solver) keep() {
	// The heaviest items claim their homes' room first.
	for i := len(s.item) - 1; i >= 0; i-- {
		item := &s.item[i]
		if item.home == None {
			continue
		}
		if !s.hasRoom(item.home, item.size) {
			item.home = None
			continue
		}
		item.owner = item.home
		s.load[item.home] += item.weight
		s.count[item.home] += item.size
	}

	// This pass ascends, because s.held must be sorted.
	for i := range s.item {
		if owner := s.item[i].owner; owner != None {
			s.held[owner] = append(s.held[owner], int32(i))
			if s.item[i].own < s.item[i].size {
				s.cause[i] = cause{reason: Joined, step: s.step, member: owner, giver: None}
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
	var blocked []int32
	next := newQueue(s)
	for i := int32(len(s.item)) - 1; i >= 0; i-- {
		item := &s.item[i]
		if item.owner != None {
			continue
		}
		if s.checkCancelled() {
			return
		}

		// A queue gives the same member as choose, without scanning them all.
		if next == nil || next.like != nil && !alike(item, next.like) {
			next = runQueue(s, i)
		}
		if next != nil {
			s.applyMove(Placed, i, next.first())
			next.fixFirst()
		} else if member := s.choose(i); member != None {
			s.applyMove(Placed, i, member)
		} else if len(s.classes.list(item.class)) > 0 {
			blocked = append(blocked, i)
		}
	}
	if len(blocked) == 0 {
		return
	}

	// All members that may get these items are at their limits.
	room := newSearch(s)
	for _, i := range blocked {
		if s.checkCancelled() {
			return
		}
		placed := room.makeRoom(i)

		// With ownersFirst, other items wait for placeLate, so that they cannot
		// take a draining member's room before its own items do.
		if !placed && (!s.ownersFirst || s.ownerDrains(i)) {
			s.lastResort(i)
		}
	}
}

// ownerDrains reports whether item i's previous owner is draining, and is still
// eligible for it.
func (s *solver) ownerDrains(i int32) bool {
	item := &s.item[i]
	previous := s.p.OwnerOf(s.parts[item.first])
	return previous != None && s.drains[previous] && s.classes.allows(item.class, previous)
}

// displacesDrained reports whether an item of a draining member is unassigned,
// while an item from elsewhere takes up room on such a member.
func (s *solver) displacesDrained() bool {
	var dropped, intruded bool
	for i := range int32(len(s.item)) {
		owner := s.item[i].owner
		if s.ownerDrains(i) {
			dropped = dropped || owner == None
		} else {
			intruded = intruded || owner != None && s.drains[owner]
		}
	}
	return dropped && intruded
}

// placeLate retries the unassigned items, since later moves may have made room.
func (s *solver) placeLate() {
	if !s.limited || s.cancelled {
		return
	}

	for _, i := range s.unassigned() {
		if member := s.choose(i); member != None {
			s.applyMove(Placed, i, member)
		} else {
			s.lastResort(i)
		}
	}
}

// choose returns the best member with room for item i, or None. Among members
// that would not be overloaded, the highest preference score wins. Ties go to
// the lowest resulting load/capacity, and then to the fewest partitions.
func (s *solver) choose(i int32) int32 {
	item := &s.item[i]
	best := int32(None)
	var bestRatio float64
	var bestPreference int64
	for _, member := range s.classes.list(item.class) {
		if !s.hasRoom(member, item.size) {
			continue
		}

		// A preference counts only while the member stays within its goal.
		ratio := s.ratioWith(member, item.weight)
		preference := int64(math.MinInt64)
		if s.p.Prefer != nil && float64(s.load[member]+item.weight) <= s.goal(member) {
			preference = s.preference(i, member)
		}

		if best == None || preference > bestPreference ||
			preference == bestPreference && (ratio < bestRatio || ratio == bestRatio && s.fewer(member, best)) {
			best = member
			bestRatio = ratio
			bestPreference = preference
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
	item := &s.item[i]
	var members []int32
	for m := range int32(s.p.Members) {
		if s.drains[m] && s.classes.allows(item.class, m) && s.hasRoom(m, item.size) {
			members = append(members, m)
		}
	}

	best := int32(None)
	for _, member := range s.p.staying(members) {
		if member == s.p.OwnerOf(s.parts[item.first]) {
			best = member
			break
		}
		if best == None || s.fewer(member, best) {
			best = member
		}
	}

	if best != None {
		s.applyMove(Placed, i, best)
	}
}
