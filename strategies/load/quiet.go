package load

import (
	"context"
	"slices"
)

// quietBelow is the fraction of the mean demand up to which a partition is
// quiet. Quiet partitions are spread by count, since any of them may turn busy.
const quietBelow = 0.1

func (p *plan) isQuiet(i int32) bool { return p.demand[i] <= p.quietDemand }

// crowding returns the quiet partitions per unit of Capacity that member m would
// have with some more.
func (p *plan) crowding(m int32, more int) float64 {
	return float64(p.quiet[m]+more) / float64(max(1, p.table.Group.Members[m].Share()))
}

// placeQuiet gives a quiet partition to the subscriber that has the fewest.
func (p *plan) placeQuiet(i int32) {
	best := int32(-1)
	for _, m := range p.table.Readers(int(p.topic[i])) {
		if best < 0 || p.crowding(m, 1) < p.crowding(best, 1) ||
			p.crowding(m, 1) == p.crowding(best, 1) && len(p.owned[m]) < len(p.owned[best]) {
			best = m
		}
	}
	p.move(i, best, causeUnowned)
}

// fillQuiet gives the members their share of the quiet partitions, in turns.
func (p *plan) fillQuiet(ctx context.Context, members []int32) {
	for len(members) > 0 && ctx.Err() == nil {
		var again []int32
		for _, to := range members {
			i := p.quietFor(to)
			if i >= 0 {
				p.move(i, to, causeFill)
				again = append(again, to)
			}
		}
		members = again
	}
}

// quietFor returns a quiet partition of the member that has the most, or -1 if
// moving one would not even them out.
func (p *plan) quietFor(to int32) int32 {
	best := int32(-1)
	highest := p.crowding(to, 1)
	for _, from := range p.active {
		if p.crowding(from, 0) <= highest {
			continue
		}
		k := slices.IndexFunc(p.owned[from], func(i int32) bool {
			return p.isQuiet(i) && p.table.Subscribed(int(to), int(p.topic[i]))
		})
		if k >= 0 {
			best = p.owned[from][k]
			highest = p.crowding(from, 0)
		}
	}
	return best
}
