package weighted

import (
	"cmp"
	"math"
	"slices"
)

const (
	noiseSigmas = 3.5 // width of the noise band, in standard deviations
	maxPasses   = 4   // maximum number of passes over all members
)

// noiseBand returns the likely bound on the error of the items' total weight.
// It assumes independent, uniformly distributed errors.
func (s *solver) noiseBand(items []int32) float64 {
	if s.o.noise == 0 {
		return 0
	}
	var sum, squares float64
	for _, i := range items {
		w := float64(s.item[i].weight)
		sum += w
		squares += float64(w * w)
	}
	return float64(s.o.noise * min(sum, float64(noiseSigmas/math.Sqrt(3)*math.Sqrt(squares))))
}

// trigger returns the load above which m starts to shed items.
func (s *solver) trigger(m int32) float64 {
	return float64(s.target[m]*(1+max(s.o.tolerance, s.o.gain))) + s.noiseBand(s.held[m])
}

// rebalancePlaced rebalances the items that must move anyway, which adds no
// moves.
func (s *solver) rebalancePlaced() {
	s.free = true
	defer func() { s.free = false }()
	for range maxPasses {
		more := false
		for _, a := range s.above(func(m int32) float64 { return s.goal(m) }) {
			for float64(s.load[a]) > s.goal(a) && !s.mustStop("placement") && s.improve(a) {
				more = true
			}
		}
		if !more {
			return
		}
	}
}

// above lists the members whose load exceeds the given bound, highest
// load/capacity first.
func (s *solver) above(bound func(int32) float64) (list []int32) {
	for m := range int32(s.p.Members) {
		if float64(s.load[m]) > bound(m) {
			list = append(list, m)
		}
	}
	slices.SortFunc(list, func(a, b int32) int { return cmp.Or(cmp.Compare(s.ratio[b], s.ratio[a]), cmp.Compare(a, b)) })
	return list
}

// descend implements Options.Strict. It repeatedly moves load away from the
// most loaded member that can still improve.
func (s *solver) descend() {
	done := make([]bool, s.p.Members)
	for pass, more := 0, true; more && pass < maxPasses; pass++ {
		clear(done)
		for more = false; ; {
			a := int32(None)
			for m, r := range s.ratio {
				if !done[m] && s.load[m] > 0 && (a == None || r > s.ratio[a]) {
					a = int32(m)
				}
			}
			s.spend(len(done))
			if a == None {
				break
			}
			if s.mustStop("balance") {
				return
			}
			if s.improve(a) {
				more = true
			} else {
				done[a] = true
			}
		}
	}
}

// shed moves items away from overloaded members, most loaded first. A member's
// steps are undone unless its load falls by more than Options.Gain plus the
// measurement noise. Gain is relative to the target load. If it were relative
// to the actual load, a member with one hot partition could never shed its
// light partitions.
func (s *solver) shed() {
	for range maxPasses {
		more := false
		for _, a := range s.above(s.trigger) {
			if s.mustStop("balance") {
				return
			}
			if float64(s.load[a]) > s.trigger(a) && s.relieve(a) { // earlier steps may have lowered a's load
				more = true
			}
		}
		if !more {
			return
		}
	}
}

func (s *solver) relieve(a int32) bool {
	mark, before := len(s.journal), float64(s.load[a])
	for float64(s.load[a]) > s.goal(a) && !s.mustStop("balance") && s.improve(a) {
	}
	s.given = s.given[:0]
	for _, e := range s.journal[mark:] {
		s.given = append(s.given, e.item)
	}
	if before-float64(s.load[a]) <= float64(s.o.gain*min(before, s.target[a]))+s.noiseBand(s.given) {
		s.undo(mark)
		return false
	}
	return true
}
