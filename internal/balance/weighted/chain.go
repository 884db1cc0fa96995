package weighted

import (
	"math"
	"math/bits"
	"slices"
	"sort"
)

func lowestBit(mask int) int { return bits.TrailingZeros(uint(mask)) }

// chain lowers the giver's load through the shortest chain of members in which
// each passes an item to the next, and reports whether it did. No ratio may
// rise to the ceiling. The breadth-first search visits each class once, so its
// cost is linear in the sizes of the classes. If all items weigh the same, it
// finds a chain whenever one exists.
func (s *solver) chain(giver int32, ceiling float64) bool {
	// With only one class, the giver reaches every member directly.
	if s.classes.len() == 1 || s.left < 0 || !s.roomBelow(ceiling) {
		return false
	}

	via := slices.Repeat([]hop{{item: None}}, s.p.Members) // per member, the item that it would receive
	seen := make([]bool, s.classes.len())
	unseen := s.classes.len()

	queue := append(make([]int32, 0, s.p.Members), giver)
	for ; len(queue) > 0 && unseen > 0; queue = queue[1:] {
		member := queue[0]
		held := s.held[member]

		// A member within the chain must pass on enough to end up below the
		// ceiling, or at least as much as it receives.
		from := 0
		if member != giver {
			weight := s.item[via[member].item].weight
			overflow := float64(s.load[member]+weight) - float64(ceiling*s.capacity[member])
			need := min(float64(weight), math.Floor(overflow)+1)
			from = sort.Search(len(held), func(k int) bool { return float64(s.item[held[k]].weight) >= need })
		}
		s.spend(len(held))

		for k := from; k < len(held); k++ {
			// The giver offers its heaviest item first, to gain most. The
			// others offer their lightest, which is easiest to place.
			i := held[k]
			if member == giver {
				i = held[len(held)-1-k]
			}
			item := &s.item[i]
			if seen[item.class] || item.weight == 0 || !s.movable(i) {
				continue
			}
			seen[item.class] = true
			unseen--

			// The chain ends if a member can keep the item within its limit,
			// and the lowest ratio wins. Otherwise each member may pass another
			// item on.
			s.spend(len(s.classes.list(item.class)))
			end, lowest := int32(None), ceiling
			for _, receiver := range s.classes.list(item.class) {
				if receiver == giver || via[receiver].item != None {
					continue
				}
				via[receiver] = hop{i, receiver}
				if ratio := s.ratioWith(receiver, item.weight); ratio < lowest && s.hasRoom(receiver, item.size) {
					end, lowest = receiver, ratio
				}
				queue = append(queue, receiver)
			}
			if end != None {
				return s.follow(giver, end, via)
			}
		}
	}
	return false
}

// roomBelow reports whether any member could take the lightest item of positive
// weight and keep its load/capacity below the ceiling.
func (s *solver) roomBelow(ceiling float64) bool {
	least := s.leastWeight()
	for m := range s.load {
		if s.ratioWith(int32(m), least) < ceiling {
			return true
		}
	}
	s.spend(len(s.load))
	return false
}

// leastWeight returns the lowest positive weight of an item, or 0.
func (s *solver) leastWeight() int64 {
	k := sort.Search(len(s.item), func(k int) bool { return s.item[k].weight > 0 })
	if k == len(s.item) {
		return 0
	}
	return s.item[k].weight
}

// follow applies the chain of transfers from member start to member end. It
// returns false if the chain would exceed a partition limit or a bound on
// moves, or if beatsNoise rejects it.
func (s *solver) follow(start, end int32, via []hop) bool {
	// Walk backwards, since via leads from each receiver to its giver.
	hops := s.proposal[:0]
	passedOn := int32(0) // partitions that the receiver passes to the next member
	for receiver := end; receiver != start; {
		i := via[receiver].item
		giver := s.item[i].owner

		// The search ignored costs, so an equally heavy item may be cheaper.
		cheapest := s.pick(giver, receiver, float64(s.item[i].weight), atLeast)
		if cheapest != None && s.item[cheapest].weight == s.item[i].weight {
			i = cheapest
		}

		hops = append(hops, hop{i, receiver})
		if !s.hasRoom(receiver, s.item[i].size-passedOn) {
			s.proposal = hops
			return false
		}
		passedOn = s.item[i].size
		receiver = giver
	}
	s.proposal = hops

	if _, allowed := s.price(hops); !allowed {
		return false
	}
	if !s.beatsNoise(s.gainCeiling(start), end, s.item[hops[0].item].weight, hops[:1]) {
		return false
	}

	s.apply(Chained, start, hops)
	return true
}
