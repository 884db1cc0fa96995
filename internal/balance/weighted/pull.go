package weighted

import (
	"cmp"
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
)

// pull moves items to members that are far below their target loads, least
// loaded first. With a tolerance, a new member could otherwise stay idle
// because no member counts as overloaded. A member's transfers are undone
// unless their weight exceeds Options.Gain plus the measurement noise.
func (s *solver) pull() {
	givers := balance.UpTo[int32](s.p.Members)
	lightest := float64(s.leastWeight())

	for _, receiver := range s.underloaded() {
		if s.target[receiver]-float64(s.load[receiver]) < lightest {
			continue // no item fits
		}
		s.spend(16 * len(givers)) // a rough cost for sorting them
		if s.mustStop("newcomers") {
			return
		}

		mark := len(s.journal)
		before := s.load[receiver]
		idle := float64(s.load[receiver]) < s.target[receiver]/2

		// Take what the givers can spare. Only a receiver that started below
		// half its target may also push them well below theirs.
		slices.SortFunc(givers, s.byFallingRatio)
		s.fill(receiver, givers, s.pickSpare)
		if idle {
			s.fill(receiver, givers, s.pickHeavier)
		}

		pulled := s.movedSince(mark)
		threshold := float64(s.o.gain*s.target[receiver]) + s.noiseBand(pulled)
		if float64(s.load[receiver]-before) <= threshold {
			s.undo(mark)
		}
	}
}

// underloaded lists the members that are far below their targets even with
// measurement noise added, lowest load/target first.
func (s *solver) underloaded() (list []int32) {
	margin := max(s.o.tolerance, s.o.gain, s.o.noise)
	for m := range int32(s.p.Members) {
		if s.target[m] > 0 && float64(s.load[m])+s.noiseBand(s.held[m]) < float64(s.target[m]*(1-margin)) {
			list = append(list, m)
		}
	}

	share := func(m int32) float64 { return float64(s.load[m]) / s.target[m] }
	slices.SortFunc(list, func(a, b int32) int { return cmp.Or(cmp.Compare(share(a), share(b)), cmp.Compare(a, b)) })
	return list
}

// fill moves items to the receiver, taking one item from each giver in turn. It
// stops when the receiver is near its target or no giver has a suitable item.
func (s *solver) fill(receiver int32, givers []int32, choose func(giver, receiver int32, room float64) int32) {
	for progress := true; progress; {
		progress = false
		for _, giver := range givers {
			room := s.target[receiver] - float64(s.load[receiver])
			if room <= float64(s.target[receiver]*s.o.tolerance) || s.mustStop("newcomers") {
				return
			}
			if giver == receiver || s.ratio[giver] <= s.ratio[receiver] {
				continue
			}

			i := choose(giver, receiver, room)
			if i == None {
				continue
			}
			item := &s.item[i]
			tooHeavy := float64(item.weight) > room || s.ratioWith(receiver, item.weight) >= s.ratio[giver]
			if tooHeavy || !s.hasRoom(receiver, item.size) {
				continue
			}

			s.proposal = append(s.proposal[:0], hop{i, receiver})
			if _, allowed := s.price(s.proposal); allowed {
				s.apply(Pulled, receiver, s.proposal)
				progress = true
			}
		}
	}
}

// pickSpare picks the heaviest item that fits in the receiver's room and leaves
// the giver near its target.
func (s *solver) pickSpare(giver, receiver int32, room float64) int32 {
	// The slack is within the margin of underloaded, so the giver does not
	// become a receiver in turn.
	slack := float64(s.target[giver] * max(s.o.tolerance, s.o.gain/2))
	spare := float64(s.load[giver]) - s.target[giver] + slack
	return s.pick(giver, receiver, min(room, spare), atMost)
}

// pickHeavier picks an item heavy enough to bring the giver down to its target.
// It returns None if the receiver would then have the higher ratio.
func (s *solver) pickHeavier(giver, receiver int32, _ float64) int32 {
	excess := max(1, float64(s.load[giver])-s.target[giver])
	i := s.pick(giver, receiver, excess, atLeast)
	if i != None && s.ratioWith(receiver, s.item[i].weight) > s.ratioWith(giver, -s.item[i].weight) {
		return None
	}
	return i
}
