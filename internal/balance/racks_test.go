package balance

import (
	"math/rand/v2"
	"testing"
)

// Rack masks must agree with the rack lists, even if racks share a bit.
// Partitions that compare equal must be rack-local for the same members.
func TestRackMasks(t *testing.T) {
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
		h := newRackMasks(p)
		for i := range int32(partitions) {
			for j := range int32(partitions) {
				same := h.sameRacks(i, j)
				if same != (h.compareRacks(i, j) == 0) || h.compareRacks(i, j) != -h.compareRacks(j, i) {
					t.Fatalf("case %d, partitions %d and %d: sameRacks = %v, compareRacks = %d and %d, want agreement",
						n, i, j, same, h.compareRacks(i, j), h.compareRacks(j, i))
				}
				for m := range int32(members) {
					if h.misses(i, m) != p.misses(i, m) || same && p.misses(i, m) != p.misses(j, m) {
						t.Fatalf("case %d, member %d: misses of partitions %d and %d = %v and %v, want both %v\n%+v",
							n, m, i, j, h.misses(i, m), p.misses(j, m), p.misses(i, m), p)
					}
				}
			}
		}
	}
}

// Partitions with the same racks compare equal, whatever the order of their
// replicas.
func TestRackMasksInAnyOrder(t *testing.T) {
	h := newRackMasks(&Problem{
		RackStart: []int32{0, 2, 5}, PartitionRacks: []int32{0, 1, 1, 0, 1}, memory: new(memory),
	})
	if !h.sameRacks(0, 1) {
		t.Error("sameRacks of [0 1] and [1 0 1] = false, want true")
	}
}
