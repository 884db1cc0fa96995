package balance

import (
	"math/rand/v2"
	"testing"
)

// Homes say what the lists of racks say, whether racks fit the bits of a word or not, and partitions that they call equal are so for every member.
func TestHomes(t *testing.T) {
	r := rand.New(rand.NewPCG(77, 78))
	const partitions, members = 30, 8
	for n := range 60 {
		far := []int32{2, 62, 63, 64, 1 << 21}[n%5]
		rack := func() int32 { return r.Int32N(2)*far + r.Int32N(2) }
		p := &Problem{Members: members, MemberRack: []int32{-1}, RackStart: []int32{0}, memory: new(memory)}
		for range members - 1 {
			p.MemberRack = append(p.MemberRack, rack())
		}
		for range partitions {
			for range r.IntN(4) {
				p.PartitionRacks = append(p.PartitionRacks, rack())
			}
			p.RackStart = append(p.RackStart, int32(len(p.PartitionRacks)))
		}
		h := newHomes(p)
		for i := range int32(partitions) {
			for j := range int32(partitions) {
				same := h.sameHome(i, j)
				if same != (h.compareHomes(i, j) == 0) || h.compareHomes(i, j) != -h.compareHomes(j, i) {
					t.Fatalf("case %d: partitions %d and %d are the same: %v, and compare as %d", n, i, j, same, h.compareHomes(i, j))
				}
				for m := range int32(members) {
					if h.misses(i, m) != p.misses(i, m) || same && p.misses(i, m) != p.misses(j, m) {
						t.Fatalf("case %d: partitions %d and %d, member %d of %+v", n, i, j, m, p)
					}
				}
			}
		}
	}
}

// The order in which brokers list replicas makes no lots of its own.
func TestHomesInAnyOrder(t *testing.T) {
	h := newHomes(&Problem{RackStart: []int32{0, 2, 5}, PartitionRacks: []int32{0, 1, 1, 0, 1}, memory: new(memory)})
	if !h.sameHome(0, 1) {
		t.Error("racks 0, 1 are not 1, 0, 1")
	}
}
