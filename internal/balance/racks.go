package balance

import (
	"cmp"
	"slices"
)

// These are the charges to the budget for swaps; see [meter.spend].
const (
	missWork = 4  // checking whether a partition is in the wrong rack
	swapWork = 12 // evaluating one candidate for a swap
)

// swapRacks improves rack locality in groups too large for exact optimization.
// It first swaps partitions within a topic, which preserves loads and topic
// spread, and never adds moves. It then calls replaceRacks for the partitions
// that are still in the wrong rack.
func (s *placement) swapRacks(work *meter, result *Result) {
	if !s.racks {
		return
	}

	// Trying every swap would take quadratic time. This allowance keeps the
	// number of tries linear in the partitions, but may leave misses that a
	// swap could remove.
	const baseWork, workPerPartition = 50_000, 20
	budget := &meter{left: min(work.left, int64(baseWork+workPerPartition*len(s.owner)))}
	allowed := budget.left

	missed := false
	for t := range s.problem.Partitions {
		for i := s.bases[t]; i < s.bases[t+1] && !budget.empty(); i++ {
			budget.spend(missWork)
			if m := s.owner[i]; m >= 0 && s.misses(i, m) {
				swapped := s.swapRack(int32(t), i, budget, result)
				missed = missed || !swapped
			}
		}
	}
	if missed && s.problem.Owner != nil {
		s.replaceRacks(budget)
	}

	// Only the end of the whole budget counts as stopping early.
	work.spend(int(allowed - budget.left))
	if work.empty() {
		result.Stopped = Racks
	}
}

// swapRack tries to make a partition rack-local by swapping it with another
// partition of its topic.
func (s *placement) swapRack(topic, partition int32, budget *meter, result *Result) bool {
	holder := s.owner[partition]
	for other := s.bases[topic]; other < s.bases[topic+1] && !budget.empty(); other++ {
		partner := s.owner[other]
		budget.spend(swapWork)

		// The swap must remove this miss without creating a new one.
		if holder == partner || s.misses(partition, partner) || s.misses(other, holder) && !s.misses(other, partner) {
			continue
		}

		moves := s.moved(topic, partition, partner) + s.moved(topic, other, holder) -
			s.moved(topic, partition, holder) - s.moved(topic, other, partner)
		if moves <= 0 {
			s.owner[partition], s.owner[other] = partner, holder
			result.Voluntary += moves
			return true
		}
	}
	return false
}

// moved returns 1 if giving the partition to the member counts as a move, and 0
// otherwise.
func (s *placement) moved(topic, partition, member int32) int64 {
	if s.problem.Owner == nil {
		return 0
	}
	if owner := s.problem.Owner[partition]; owner < 0 || owner == member || !s.subscribes(topic, owner) {
		return 0
	}
	return 1
}

// replaceRacks returns each partition that has moved to the wrong rack to its
// previous owner. That owner gives up another partition instead, so loads and
// moves do not change. The replacement comes from the topic of which the
// receiver holds the fewest partitions.
func (s *placement) replaceRacks(budget *meter) {
	heldBy := make([][]int32, s.problem.Members)
	topicOf := make([]int32, len(s.owner))
	for t := range s.problem.Partitions {
		for i := s.bases[t]; i < s.bases[t+1]; i++ {
			topicOf[i] = int32(t)
			if m := s.owner[i]; m >= 0 {
				heldBy[m] = append(heldBy[m], i)
			}
		}
	}

	have := make([]int32, len(s.problem.Partitions))
	for partition := range int32(len(s.owner)) {
		holder, owner := s.owner[partition], s.problem.Owner[partition]
		budget.spend(missWork)
		if budget.empty() {
			return
		}
		if holder < 0 || owner < 0 || owner == holder || !s.misses(partition, holder) {
			continue
		}
		if !s.subscribes(topicOf[partition], owner) || s.misses(partition, owner) {
			continue
		}

		for _, j := range heldBy[holder] {
			have[topicOf[j]]++
		}

		// The replacement must be one of the owner's own partitions, and
		// rack-local for the holder.
		best := -1
		for i, other := range heldBy[owner] {
			budget.spend(swapWork)
			suitable := s.problem.Owner[other] == owner &&
				s.subscribes(topicOf[other], holder) && !s.misses(other, holder)
			if suitable && (best < 0 || have[topicOf[other]] < have[topicOf[heldBy[owner][best]]]) {
				best = i
			}
		}
		for _, j := range heldBy[holder] {
			have[topicOf[j]] = 0
		}

		if best >= 0 {
			replacement := heldBy[owner][best]
			s.owner[partition], s.owner[replacement] = owner, holder
			heldBy[owner][best] = partition
			heldBy[holder][slices.Index(heldBy[holder], partition)] = replacement
		}
	}
}

// rackMasks speeds up checking whether a member is in one of a partition's
// racks. Each rack is one bit of a word. A member or partition without a known
// rack has all bits set.
//
// Searching the lists instead makes BenchmarkRacks about a tenth slower; see
// "Fast paths" in the package comment. The masks also order the lots, which
// decides between equally good assignments.
type rackMasks struct {
	ofPartition, ofMember []uint64
	collisions            bool     // some racks may share a bit
	listed                *Problem // the problem, whose rack lists are checked when racks share a bit
}

func newRackMasks(p *Problem) rackMasks {
	const anywhere = ^uint64(0)
	masks := rackMasks{
		listed: p, ofPartition: p.memory.uint64s(len(p.RackStart) - 1), ofMember: p.memory.uint64s(p.Members),
	}

	allNumbers := int32(0) // the bitwise OR of all rack numbers
	for m, rack := range p.MemberRack {
		masks.ofMember[m] = anywhere
		if rack >= 0 {
			masks.ofMember[m] = bit(rack)
			allNumbers |= rack
		}
	}

	for i := range masks.ofPartition {
		mask := uint64(0)
		for _, rack := range p.PartitionRacks[p.RackStart[i]:p.RackStart[i+1]] {
			mask |= bit(rack)
			allNumbers |= rack
		}
		masks.ofPartition[i] = cmp.Or(mask, anywhere)
	}

	// A rack's bit is its number modulo 64, so racks can share a bit only if
	// some number is outside 0 to 63.
	masks.collisions = uint32(allNumbers) >= 64
	return masks
}

// misses is a faster [Problem.misses]. The slow path is kept in lookUp so that
// the compiler can inline this method.
func (h *rackMasks) misses(partition, member int32) bool {
	return h.ofPartition[partition]&h.ofMember[member] == 0 || h.collisions && h.lookUp(partition, member)
}

//go:noinline
func (h *rackMasks) lookUp(partition, member int32) bool { return h.listed.misses(partition, member) }

// compareRacks orders partitions by their racks. Partitions that compare equal
// are rack-local for the same members.
func (h *rackMasks) compareRacks(i, j int32) int {
	if p := h.listed; h.collisions {
		return slices.Compare(p.PartitionRacks[p.RackStart[i]:p.RackStart[i+1]],
			p.PartitionRacks[p.RackStart[j]:p.RackStart[j+1]])
	}
	return cmp.Compare(h.ofPartition[i], h.ofPartition[j])
}

// sameRacks reports whether partitions i and j are equal under compareRacks.
func (h *rackMasks) sameRacks(i, j int32) bool {
	return h.ofPartition[i] == h.ofPartition[j] && (!h.collisions || h.compareRacks(i, j) == 0)
}

func (h *rackMasks) sortByRacks(list []int32) { slices.SortStableFunc(list, h.compareRacks) }
