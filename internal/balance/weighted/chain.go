package weighted

import (
	"math"
	"math/bits"
	"sort"
)

func lowestBit(mask int) int { return bits.TrailingZeros(uint(mask)) }

// chain lowers member a's load through the shortest chain of members in which
// each passes an item to the next. Every receiver's load/capacity must stay
// below the ceiling. The search visits each set of eligible members once, so
// its cost is linear in the sizes of these sets. If all items weigh the same,
// it finds a chain whenever one exists.
func (s *solver) chain(a int32, ceiling float64) bool {
	if s.classes.len() == 1 || s.left < 0 || !s.roomBelow(ceiling) {
		return false
	}
	via := make([]hop, s.p.Members) // per member, the item that it would receive
	for m := range via {
		via[m].item = None
	}
	seen, unseen := make([]bool, s.classes.len()), s.classes.len()
	for queue := []int32{a}; len(queue) > 0 && unseen > 0; queue = queue[1:] {
		m := queue[0]
		held := s.held[m]
		from := 0
		if m != a {
			weight := s.item[via[m].item].weight
			need := min(float64(weight), math.Floor(float64(s.load[m]+weight)-float64(ceiling*s.capacity[m]))+1)
			from = sort.Search(len(held), func(k int) bool { return float64(s.item[held[k]].weight) >= need })
		}
		s.spend(len(held))
		for k := from; k < len(held); k++ {
			i := held[k]
			if m == a { // heaviest first
				i = held[len(held)-1-k]
			}
			x := &s.item[i]
			if seen[x.class] || x.weight == 0 || !s.movable(i) {
				continue
			}
			seen[x.class] = true
			unseen--
			s.spend(len(s.classes.list(x.class)))
			end, lowest := int32(None), ceiling
			for _, b := range s.classes.list(x.class) {
				if b == a || via[b].item != None {
					continue
				}
				via[b] = hop{i, b}
				if r := s.ratioWith(b, x.weight); r < lowest {
					end, lowest = b, r
				}
				queue = append(queue, b)
			}
			if end != None {
				return s.follow(a, end, via)
			}
		}
	}
	return false
}

// roomBelow reports whether any member could take the lightest item of positive
// weight and keep its load/capacity below the ceiling.
func (s *solver) roomBelow(ceiling float64) bool {
	least := s.leastWeight()
	for b := range s.load {
		if s.ratioWith(int32(b), least) < ceiling {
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

// follow applies the chain of transfers that starts at member a. It returns
// false if the chain would exceed a partition limit or a bound on moves, or if
// beatsNoise rejects it.
func (s *solver) follow(a, end int32, via []hop) bool {
	hops := s.proposal[:0]
	more := int32(0) // number of partitions that member b passes to the next member
	for b := end; b != a; {
		i := via[b].item
		giver := s.item[i].owner
		if x := s.pick(giver, b, float64(s.item[i].weight), true); x != None && s.item[x].weight == s.item[i].weight {
			i = x // x weighs the same as i, and costs no more to move
		}
		hops = append(hops, hop{i, b})
		if s.count[b] > s.limit[b]-(s.item[i].size-more) {
			s.proposal = hops
			return false
		}
		more = s.item[i].size
		b = giver
	}
	s.proposal = hops
	if _, allowed := s.price(hops); !allowed ||
		!s.beatsNoise(s.gainCeiling(a), end, s.item[hops[0].item].weight, hops[:1]) {
		return false
	}
	s.apply(Chained, a, hops)
	return true
}
