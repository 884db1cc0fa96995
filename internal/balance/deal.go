package balance

// A dealer assigns unassigned partitions round-robin. It keeps a circular list
// of the receivers, which are the members below their target partition count.
type dealer struct {
	*placement
	before    int32 // the member just before the next receiver in the circular list
	receivers int32 // number of members that can still receive partitions

	floor  int32 // every receiver holds at least this many partitions of the current topic
	looked int32 // number of members scanned since d.floor was computed
}

// deal assigns the unassigned partitions round-robin, topic by topic.
func (s *placement) deal(topics, members []int32) {
	if s.ring == nil {
		s.ring, s.seen = s.problem.memory.int32s(s.problem.Members), s.problem.memory.int32s(s.problem.Members)
	}
	d, first := dealer{placement: s}, int32(0)
	for _, m := range members {
		if s.owned[m] >= s.quota[m] {
			continue
		}
		if d.receivers == 0 {
			first = m
		} else {
			s.ring[d.before] = m
		}
		d.before = m
		d.receivers++
	}
	if d.receivers == 0 {
		return
	}
	s.ring[d.before] = first
	for k, t := range topics {
		from, to := s.bases[t], s.bases[t+1]
		switch {
		case s.pooled[k] == 0:
		case d.receivers == 1:
			d.dealAlone(s.owner[from:to], s.pooled[k])
		case s.pooled[k] == to-from && !s.racks:
			d.dealAll(d.dealRounds(s.owner[from:to]))
		default:
			d.dealSome(from, to, s.pooled[k])
		}
	}
}

// dealAlone gives a topic's unassigned partitions to the only member that is
// below its quota.
func (d *dealer) dealAlone(owner []int32, pooled int32) {
	d.owned[d.before] += pooled
	for i := len(owner) - 1; pooled > 0; i-- {
		if owner[i] == None {
			owner[i] = d.before
			pooled--
		}
	}
}

// dealRounds assigns a completely unassigned topic round-robin, in full rounds
// only. It stops before any member reaches its quota. It returns the tail of
// the owner slice that is still unassigned.
func (d *dealer) dealRounds(owner []int32) []int32 {
	size := int(d.receivers)
	if len(owner) < 3*size {
		return owner
	}
	rounds, m := int32(len(owner)/size), d.before
	for i := range size {
		m = d.ring[m]
		owner[i], rounds = m, min(rounds, d.quota[m]-d.owned[m]-1)
	}
	for _, m := range owner[:size] {
		d.owned[m] += rounds
	}
	dealt := owner[:int(rounds)*size]
	for n := size; n < len(dealt); n *= 2 {
		copy(dealt[n:], dealt[:n])
	}
	return owner[len(dealt):]
}

// dealAll assigns partitions round-robin, ignoring how many partitions of the
// topic each member already holds.
func (d *dealer) dealAll(owner []int32) {
	ring, before := d.ring, d.before
	owned, quota := d.owned[:len(ring)], d.quota[:len(ring)]
	for i := range owner {
		m := ring[before]
		owner[i] = m
		owned[m]++
		if owned[m] == quota[m] {
			ring[before] = ring[m]
			d.receivers--
		} else {
			before = m
		}
	}
	d.before = before
}

// dealSome assigns a topic's unassigned partitions. For each partition, it
// compares the next few members in round-robin order. It prefers a member that
// is in the partition's rack and holds few partitions of the topic.
func (d *dealer) dealSome(from, to, pooled int32) {
	owner, seen := d.owner[from:to], d.seen
	tally(seen, owner)
	d.floor, d.looked = 0, 0
	for i := 0; pooled > 0; i++ {
		if owner[i] != None {
			continue
		}
		best := d.choose(from + int32(i))
		m := d.ring[best]
		owner[i], d.before = m, m
		seen[m]++
		pooled--
		d.owned[m]++
		if d.owned[m] == d.quota[m] {
			d.ring[best], d.before = d.ring[m], best
			d.receivers--
		}
	}
	untally(seen, owner)
}

// choose picks the member that receives partition i. It returns that member's
// predecessor in the circular list, so that the caller can unlink the member.
func (d *dealer) choose(i int32) int32 {
	ahead := int32(16)
	if d.racks {
		ahead = 64
	}
	// findFloor scans every receiving member. To amortize that cost, call it
	// only after one failed lookup per member.
	if d.looked >= d.receivers {
		d.findFloor()
	}
	ring, seen := d.ring, d.seen
	best, value := d.before, int32(1<<30)
	for b, n := d.before, min(ahead, d.receivers); n > 0; n-- {
		m := ring[b]
		if v := seen[m]; v < value {
			if d.racks && d.misses(i, m) {
				v += 1 << 28
			}
			if v <= d.floor {
				return b
			}
			if v < value {
				best, value = b, v
			}
		}
		b = m
	}
	d.looked += ahead
	return best
}

// findFloor sets d.floor to the smallest number of the current topic's
// partitions held by any member that is below its quota.
func (d *dealer) findFloor() {
	m, floor := d.before, int32(1<<30)
	for range d.receivers {
		m = d.ring[m]
		floor = min(floor, d.seen[m])
	}
	d.floor, d.looked = floor, 0
}
