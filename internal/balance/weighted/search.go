package weighted

// A search makes room for an item whose eligible members are all at their
// limit. It finds the shortest augmenting path to a member with room. Without
// Together keys, it finds a path whenever one exists. Later searches skip the
// members that a failed search has proved full.
type search struct {
	s     *solver
	via   []hop // per member, the item that it would get, or None if the search has not reached it
	seen  []bool
	queue []int32
	full  []bool // members from which no path leads to a member below its limit
}

func newSearch(s *solver) *search {
	return &search{s: s, via: make([]hop, s.p.Members), seen: make([]bool, s.classes.len()), full: make([]bool, s.p.Members)}
}

// makeRoom places item i, or returns false if it finds no room.
func (r *search) makeRoom(i int32) bool {
	s := r.s
	for m := range r.via {
		r.via[m] = hop{None, None}
	}
	clear(r.seen)
	r.queue = r.queue[:0]
	end := r.reach(i)
	for at := 0; end == None && at < len(r.queue); at++ {
		m := r.queue[at]
		for _, j := range s.held[m] {
			if s.count[m]+s.item[r.via[m].item].size-s.item[j].size > s.limit[m] {
				continue
			}
			end = r.reach(j)
			if end != None {
				break
			}
		}
	}
	if end == None {
		for _, m := range r.queue {
			r.full[m] = r.full[m] || s.item[i].size == 1
		}
		return false
	}
	hops := s.proposal[:0]
	for m := end; m != None; {
		h := r.via[m]
		hops = append(hops, h)
		m = s.item[h.item].owner
	}
	s.proposal = hops
	for _, h := range hops {
		s.item[h.item].home = None // the move is forced
	}
	s.apply(Made, hops[len(hops)-1].to, hops)
	s.cause[i].reason = Placed
	s.journal[len(s.journal)-1].cause.reason = Placed
	return true
}

// reach queues the members that are eligible for item i. It returns the first
// member that has room for the item, or None.
func (r *search) reach(i int32) int32 {
	s, x := r.s, &r.s.item[i]
	if r.seen[x.class] {
		return None
	}
	r.seen[x.class] = true
	for _, m := range s.classes.list(x.class) {
		if r.via[m].item != None || r.full[m] {
			continue
		}
		r.via[m] = hop{i, m}
		if s.count[m] <= s.limit[m]-x.size {
			return m
		}
		r.queue = append(r.queue, m)
	}
	return None
}
