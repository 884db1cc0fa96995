package weighted

import (
	"math"
	"slices"
	"sort"
)

const (
	receiverCount = 8    // number of least loaded members that a step tries as receivers
	leastGain     = 1e-4 // minimum drop in load/capacity per step, as a fraction of its target value
	maxDivided    = 12   // maximum number of items that tryDivisions searches exhaustively
	equalTries    = 64   // maximum number of equally heavy items that the pick method compares
)

// A proposal is the best step found so far.
type proposal struct {
	reason      Reason
	score       float64
	cost        int64
	preference  int64
	ceiling     float64 // upper bound on load/capacity for both the giver and the receiver
	gainCeiling float64 // see solver.gainCeiling
	found       bool
}

// improve applies one step that lowers member a's load, and reports whether it
// found such a step. It tries moves and swaps, then a chain of moves, then
// redistributing two members' items. Candidates rank by scoreTransfer, then by
// weight moved, then by preference.
func (s *solver) improve(a int32) bool {
	best := proposal{
		score: math.Inf(1), gainCeiling: s.gainCeiling(a),
		ceiling: s.ratio[a] - float64(leastGain*min(s.ratio[a], s.target[a]/s.capacity[a])),
	}
	excess := float64(s.load[a]) - s.target[a]
	receivers := s.lightest(a)
	for _, b := range receivers {
		s.tryMoves(&best, a, b, excess)
		s.trySwaps(&best, a, b, s.idealTransfer(a, b, excess))
	}
	if !best.found && s.chain(a, best.ceiling) {
		return true
	}
	for _, b := range receivers {
		if best.found && best.reason != Divided {
			break
		}
		s.tryDivisions(&best, a, b)
	}
	if best.found {
		s.apply(best.reason, a, s.best)
	}
	return best.found
}

// idealTransfer returns the weight that would equalize load/capacity between
// members a and b. If member a is above its target load, the result is capped
// at the weight by which that member exceeds the tolerance.
func (s *solver) idealTransfer(a, b int32, excess float64) float64 {
	x := (float64(float64(s.load[a])*s.capacity[b]) - float64(float64(s.load[b])*s.capacity[a])) / (s.capacity[a] + s.capacity[b])
	if excess > 0 {
		x = min(x, max(1, excess-float64(s.target[a]*s.o.tolerance)))
	}
	return x
}

// tryMoves proposes moves from member a to member b. It tries the items whose
// weights are closest to idealTransfer.
func (s *solver) tryMoves(best *proposal, a, b int32, excess float64) {
	x := s.idealTransfer(a, b, excess)
	room := min(x, s.goal(b)-float64(s.load[b]))
	for _, i := range [3]int32{s.pick(a, b, room, false), s.pick(a, b, x, false), s.pick(a, b, x, true)} {
		if i != None {
			s.proposal = append(s.proposal[:0], hop{i, b})
			s.try(best, Shed, a, b, s.item[i].weight, s.proposal)
		}
	}
}

// trySwaps proposes swaps between members a and b. For each of b's items, it
// tries the two swaps whose net weight is closest to x, from below and from
// above.
func (s *solver) trySwaps(best *proposal, a, b int32, x float64) {
	s.given, s.got = s.listMovable(a, b, s.given), s.listMovable(b, a, s.got)
	s.spend(len(s.held[a]) + len(s.held[b]) + 2*len(s.got))
	at := 0
	for _, j := range s.got {
		w := s.item[j].weight
		for at < len(s.given) && float64(s.item[s.given[at]].weight-w) < x {
			at++
		}
		for _, t := range [2]int{at - 1, at} {
			if t < 0 || t >= len(s.given) {
				continue
			}
			s.proposal = append(s.proposal[:0], hop{s.given[t], b}, hop{j, a})
			s.try(best, Swapped, a, b, s.item[s.given[t]].weight-w, s.proposal)
		}
	}
}

// listMovable fills list with member a's items that may move to member b.
func (s *solver) listMovable(a, b int32, list []int32) []int32 {
	list = list[:0]
	for _, i := range s.held[a] {
		if s.classes.has(s.item[i].class, b) && s.movable(i) {
			list = append(list, i)
		}
	}
	return list
}

// tryDivisions tries every way to redistribute the items of members a and b, if
// they have at most maxDivided items. Each set bit of mask is an item that
// changes owner.
func (s *solver) tryDivisions(best *proposal, a, b int32) {
	s.given, s.got = s.listMovable(a, b, s.given), s.listMovable(b, a, s.got)
	n := len(s.given) + len(s.got)
	if n > maxDivided || s.left < 0 {
		return
	}
	s.spend(4 << n)
	s.sums = append(s.sums[:0], make([]int64, 1<<n)...)
	turn := func(bit int) hop {
		if bit < len(s.given) {
			return hop{s.given[bit], b}
		}
		return hop{s.got[bit-len(s.given)], a}
	}
	for mask := 1; mask < 1<<n; mask++ {
		low := lowestBit(mask)
		h := turn(low)
		w := s.item[h.item].weight
		if h.to == a {
			w = -w
		}
		s.sums[mask] = s.sums[mask&(mask-1)] + w
		if s.sums[mask] <= 0 || s.scoreTransfer(best, a, b, s.sums[mask]) > best.score {
			continue
		}
		s.proposal = s.proposal[:0]
		for rest := mask; rest != 0; rest &= rest - 1 {
			s.proposal = append(s.proposal, turn(lowestBit(rest)))
		}
		s.try(best, Divided, a, b, s.sums[mask], s.proposal)
	}
}

// scoreTransfer rates moving weight w from member a to member b. The score
// reflects how overloaded both members would be afterwards. Lower is better,
// and +Inf rejects the transfer.
func (s *solver) scoreTransfer(best *proposal, a, b int32, w int64) float64 {
	ra, rb := s.ratioWith(a, -w), s.ratioWith(b, w)
	if w <= 0 || max(ra, rb) >= best.ceiling {
		return math.Inf(1)
	}
	above := max(0, rb-s.goal(b)/s.capacity[b])
	if above > 0 && rb >= best.gainCeiling {
		return math.Inf(1) // the transfer would only shift the overload to b
	}
	if goal := s.goal(a) / s.capacity[a]; goal < best.ceiling {
		return max(ra, goal) + above
	}
	return max(ra, rb)
}

// try records the given transfers if they beat the best proposal so far. w is
// the net weight that moves from member a to member b.
func (s *solver) try(best *proposal, why Reason, a, b int32, w int64, hops []hop) {
	score := s.scoreTransfer(best, a, b, w)
	if score > best.score || math.IsInf(score, 1) || !s.fits(a, b, hops) ||
		!s.beatsNoise(best.gainCeiling, b, w, hops) {
		return
	}
	cost, allowed := s.price(hops)
	if !allowed {
		return
	}
	preference := s.preferenceGain(hops)
	if score < best.score || cost < best.cost || cost == best.cost && preference > best.preference {
		best.reason = why
		best.score = score
		best.cost = cost
		best.preference = preference
		best.found = true
		s.best = append(s.best[:0], hops...)
	}
}

// gainCeiling returns the highest load/capacity that a receiver may reach if
// taking member a's items puts the receiver above its tolerated load.
func (s *solver) gainCeiling(a int32) float64 {
	return float64(s.ratio[a] * (1 - max(s.o.tolerance, s.o.gain)))
}

// beatsNoise reports whether receiver b stays within its tolerated load, or
// below gainCeiling even with measurement noise added. A transfer that fails
// this test might only shift the overload to b.
func (s *solver) beatsNoise(gainCeiling float64, b int32, w int64, hops []hop) bool {
	if s.o.noise == 0 || s.free || float64(s.load[b]+w) <= s.goal(b) {
		return true
	}
	s.spend(len(s.held[b]))
	s.after = append(s.after[:0], s.held[b]...)
	for _, h := range hops {
		if h.to == b {
			s.after = append(s.after, h.item)
		} else {
			k := slices.Index(s.after, h.item)
			s.after = slices.Delete(s.after, k, k+1)
		}
	}
	return s.ratioWith(b, w)+s.noiseBand(s.after)/s.capacity[b] < gainCeiling
}

// preferenceGain returns how much the transfers raise the total preference
// score.
func (s *solver) preferenceGain(hops []hop) (sum int64) {
	if s.p.Prefer == nil {
		return 0
	}
	for _, h := range hops {
		sum += s.preference(h.item, h.to) - s.preference(h.item, s.item[h.item].owner)
	}
	return sum
}

// fits reports whether members a and b stay within their partition limits after
// the transfers.
func (s *solver) fits(a, b int32, hops []hop) bool {
	if !s.limited {
		return true
	}
	n := int32(0) // net partitions that b gains
	for _, h := range hops {
		if h.to == b {
			n += s.item[h.item].size
		} else {
			n -= s.item[h.item].size
		}
	}
	return s.count[b] <= s.limit[b]-n && s.count[a] <= s.limit[a]+n
}

// pick returns the heaviest item of weight at most x that member a can give to
// member b, or None. If the up argument is true, it returns the lightest item
// of weight at least x. Ties go to the item that is cheapest to move. Items
// with weight 0 are never picked.
func (s *solver) pick(a, b int32, x float64, up bool) int32 {
	held, step := s.held[a], 1
	k := sort.Search(len(held), func(k int) bool {
		w := float64(s.item[held[k]].weight)
		return w > x || up && w == x
	})
	if !up {
		k, step = k-1, -1
	}
	best, least := int32(None), int64(0)
	tries := 0
	for ; k >= 0 && k < len(held) && tries < equalTries; k += step {
		i := held[k]
		w := s.item[i].weight
		if w == 0 || best != None && (w != s.item[best].weight || least < 0) {
			break
		}
		s.left--
		if !s.classes.has(s.item[i].class, b) || !s.movable(i) {
			continue
		}
		tries++
		if _, c := s.cost(i, b); best == None || c < least {
			best, least = i, c
		}
	}
	return best
}

// lightest returns up to receiverCount members, lowest load/capacity first.
// Each is less loaded than member a and is eligible for one of a's items.
func (s *solver) lightest(a int32) []int32 {
	clear(s.takers)
	last := int32(-1)
	for _, i := range s.held[a] {
		if k := s.item[i].class; k != last && s.movable(i) {
			last = k
			for j, w := range s.classes.usable[int(k)*s.classes.words : (int(k)+1)*s.classes.words] {
				s.takers[j] |= w
			}
		}
	}
	s.spend(len(s.held[a]) + s.p.Members)
	list, worst := s.receivers[:0], s.ratio[a]
	for m, r := range s.ratio {
		if r >= worst || s.takers[m>>6]>>(m&63)&1 == 0 {
			continue
		}
		at := len(list)
		for at > 0 && s.ratio[list[at-1]] > r {
			at--
		}
		list = slices.Insert(list, at, int32(m))
		if len(list) > receiverCount {
			list = list[:receiverCount]
			worst = s.ratio[list[receiverCount-1]]
		}
	}
	s.receivers = list
	return list
}
