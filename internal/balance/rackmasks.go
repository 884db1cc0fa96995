package balance

import (
	"cmp"
	"slices"
)

// rackMasks speeds up checking whether a member is in one of a partition's
// racks. Each rack is one bit of a word. A member or partition without a known
// rack has all bits set.
type rackMasks struct {
	ofPartition, ofMember []uint64
	collisions            bool     // some racks may share a bit
	listed                *Problem // the problem, whose rack lists are checked when racks share a bit
}

func newRackMasks(p *Problem) rackMasks {
	const anywhere = ^uint64(0)
	h := rackMasks{
		listed: p, ofPartition: p.memory.uint64s(len(p.RackStart) - 1), ofMember: p.memory.uint64s(p.Members),
	}
	all := int32(0)
	for m, rack := range p.MemberRack {
		h.ofMember[m] = anywhere
		if rack >= 0 {
			h.ofMember[m], all = bit(rack), all|rack
		}
	}
	for i := range h.ofPartition {
		mask := uint64(0)
		for _, rack := range p.PartitionRacks[p.RackStart[i]:p.RackStart[i+1]] {
			mask, all = mask|bit(rack), all|rack
		}
		h.ofPartition[i] = cmp.Or(mask, anywhere)
	}
	h.collisions = uint32(all) >= 64
	return h
}

// misses is a faster [Problem.misses]. The slow path is kept in lookUp so that
// the compiler can inline this method.
func (h *rackMasks) misses(i, m int32) bool {
	return h.ofPartition[i]&h.ofMember[m] == 0 || h.collisions && h.lookUp(i, m)
}

//go:noinline
func (h *rackMasks) lookUp(i, m int32) bool { return h.listed.misses(i, m) }

// compareRacks orders partitions by their racks. Partitions that compare equal
// are rack-local for the same members.
func (h *rackMasks) compareRacks(i, j int32) int {
	if p := h.listed; h.collisions {
		return slices.Compare(p.PartitionRacks[p.RackStart[i]:p.RackStart[i+1]],
			p.PartitionRacks[p.RackStart[j]:p.RackStart[j+1]])
	}
	return cmp.Compare(h.ofPartition[i], h.ofPartition[j])
}

func (h *rackMasks) sameRacks(i, j int32) bool {
	return h.ofPartition[i] == h.ofPartition[j] && (!h.collisions || h.compareRacks(i, j) == 0)
}

func (h *rackMasks) sortByRacks(list []int32) { slices.SortStableFunc(list, h.compareRacks) }
