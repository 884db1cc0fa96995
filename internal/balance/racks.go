package balance

import "slices"

// swapRacks improves rack locality in groups too large for exact optimization.
// It first swaps partitions within a topic, which preserves loads and topic
// spread, and never adds moves. It then calls replaceRacks for the partitions
// that are still in the wrong rack.
func (s *placement) swapRacks(work *meter, r *Result) {
	if !s.racks {
		return
	}
	share := &meter{left: min(work.left, int64(50_000+20*len(s.owner)))}
	allowed := share.left
	missed := false
	for t := range s.problem.Partitions {
		for i := s.bases[t]; i < s.bases[t+1] && !share.empty(); i++ {
			share.spend(4)
			if m := s.owner[i]; m >= 0 && s.misses(i, m) {
				missed = !s.swapRack(int32(t), i, share, r) || missed
			}
		}
	}
	if missed && s.problem.Owner != nil {
		s.replaceRacks(share)
	}
	work.spend(int(allowed - share.left))
	if work.empty() {
		r.Stopped = Racks
	}
}

// swapRack tries to make partition i rack-local by swapping it with another
// partition of topic t.
func (s *placement) swapRack(t, i int32, share *meter, r *Result) bool {
	a := s.owner[i]
	for j := s.bases[t]; j < s.bases[t+1] && !share.empty(); j++ {
		b := s.owner[j]
		share.spend(12)
		if a == b || s.misses(i, b) || s.misses(j, a) && !s.misses(j, b) {
			continue
		}
		moves := s.moved(t, i, b) + s.moved(t, j, a) - s.moved(t, i, a) - s.moved(t, j, b)
		if moves <= 0 {
			s.owner[i], s.owner[j] = b, a
			r.Voluntary += moves
			return true
		}
	}
	return false
}

// moved returns 1 if giving partition i to m counts as a move, and 0 otherwise.
func (s *placement) moved(t, i, m int32) int64 {
	if s.problem.Owner == nil {
		return 0
	}
	if o := s.problem.Owner[i]; o < 0 || o == m || !s.subscribes(t, o) {
		return 0
	}
	return 1
}

// replaceRacks returns each partition that has moved to the wrong rack to its
// previous owner. That owner gives up another partition instead, so loads and
// moves do not change. The replacement comes from the topic of which the
// receiver holds the fewest partitions.
func (s *placement) replaceRacks(share *meter) {
	lists := make([][]int32, s.problem.Members)
	topic := make([]int32, len(s.owner))
	for t := range s.problem.Partitions {
		for i := s.bases[t]; i < s.bases[t+1]; i++ {
			topic[i] = int32(t)
			if m := s.owner[i]; m >= 0 {
				lists[m] = append(lists[m], i)
			}
		}
	}
	have := make([]int32, len(s.problem.Partitions))
	for i := range int32(len(s.owner)) {
		b, a := s.owner[i], s.problem.Owner[i]
		share.spend(4)
		if share.empty() {
			return
		}
		if b < 0 || a < 0 || a == b || !s.misses(i, b) || !s.subscribes(topic[i], a) || s.misses(i, a) {
			continue
		}
		for _, j := range lists[b] {
			have[topic[j]]++
		}
		best := -1
		for k, j := range lists[a] {
			share.spend(12)
			if s.problem.Owner[j] == a && s.subscribes(topic[j], b) && !s.misses(j, b) &&
				(best < 0 || have[topic[j]] < have[topic[lists[a][best]]]) {
				best = k
			}
		}
		for _, j := range lists[b] {
			have[topic[j]] = 0
		}
		if best >= 0 {
			j := lists[a][best]
			s.owner[i], s.owner[j] = a, b
			lists[a][best] = i
			lists[b][slices.Index(lists[b], i)] = j
		}
	}
}
