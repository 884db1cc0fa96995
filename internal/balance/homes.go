package balance

import (
	"cmp"
	"slices"
)

// homes tells quickly who is in the wrong rack for a partition: racks are bits of a word, and what has no known rack has all of them.
type homes struct {
	ofPartition, ofMember []uint64
	crowded               bool     // racks are so many that some share a bit
	listed                *Problem // where to look them up then
}

func newHomes(p *Problem) homes {
	const anywhere = ^uint64(0)
	h := homes{listed: p, ofPartition: p.memory.uint64s(len(p.RackStart) - 1), ofMember: p.memory.uint64s(p.Members)}
	all := int32(0)
	for m, rack := range p.MemberRack {
		if h.ofMember[m] = anywhere; rack >= 0 {
			h.ofMember[m], all = bit(rack), all|rack
		}
	}
	for i := range h.ofPartition {
		home := uint64(0)
		for _, rack := range p.PartitionRacks[p.RackStart[i]:p.RackStart[i+1]] {
			home, all = home|bit(rack), all|rack
		}
		h.ofPartition[i] = cmp.Or(home, anywhere)
	}
	h.crowded = uint32(all) >= 64
	return h
}

// misses is [Problem.misses], short enough to be inlined as long as lookUp is not.
func (h *homes) misses(i, m int32) bool {
	return h.ofPartition[i]&h.ofMember[m] == 0 || h.crowded && h.lookUp(i, m)
}

//go:noinline
func (h *homes) lookUp(i, m int32) bool { return h.listed.misses(i, m) }

// compareHomes orders partitions so that those that are equal miss with the same members.
func (h *homes) compareHomes(i, j int32) int {
	if p := h.listed; h.crowded {
		return slices.Compare(p.PartitionRacks[p.RackStart[i]:p.RackStart[i+1]], p.PartitionRacks[p.RackStart[j]:p.RackStart[j+1]])
	}
	return cmp.Compare(h.ofPartition[i], h.ofPartition[j])
}

func (h *homes) sameHome(i, j int32) bool {
	return h.ofPartition[i] == h.ofPartition[j] && (!h.crowded || h.compareHomes(i, j) == 0)
}

func (h *homes) sortByHome(list []int32) { slices.SortStableFunc(list, h.compareHomes) }
