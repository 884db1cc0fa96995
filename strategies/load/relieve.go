package load

import (
	"cmp"
	"context"
	"math"
	"slices"
)

const (
	// A member gives up partitions only if it exceeds all four thresholds. The
	// two backlog thresholds prevent moves after short bursts.
	overloaded = 0.9 // the member's load
	uneven     = 1.1 // load, relative to a perfectly even load
	behind     = 0.4 // backlog in seconds
	queue      = 8   // backlog in records
	// An overloaded member gives up partitions until its load falls to the
	// higher of two limits. The "goal" limit is a multiple of a perfectly even
	// load. The "relaxed" limit is an absolute load.
	goal    = 1.05
	relaxed = 0.7
	// clearlyFaster is the ratio above which a difference between two speeds is
	// not just measurement noise.
	clearlyFaster = 1.3
)

// relieve moves partitions off the members that fall behind.
func (p *plan) relieve(ctx context.Context) {
	var shedding []int32
	shared := p.Typical().Slowdown
	for _, m := range p.active {
		// If most members have slowed down and have no spare capacity, the
		// slowdown has a common cause. Moving partitions would not help.
		if shared > clearlyFaster && p.even > relaxed && p.Members[m].Slowdown < 2*shared {
			continue
		}
		if p.isOverloaded(m) {
			shedding = append(shedding, m)
		}
		p.rescue(m)
		p.separate(m)
	}
	overloadedAtFirst := slices.Clone(shedding)
	for len(shedding) > 0 && ctx.Err() == nil {
		from := slices.MaxFunc(shedding, func(a, b int32) int { return cmp.Compare(p.load[a], p.load[b]) })
		to, why := int32(-1), causeMakeRoom
		if slices.Contains(overloadedAtFirst, from) {
			why = causeOverload
		}
		if p.load[from] > p.goal() {
			if to = p.shed(from, why); to < 0 && p.exchange(from) {
				continue
			}
		}
		if to < 0 {
			shedding = slices.DeleteFunc(shedding, func(m int32) bool { return m == from })
		} else if p.load[to] > max(overloaded, uneven*p.even) && !slices.Contains(shedding, to) {
			shedding = append(shedding, to)
		}
	}
}

func (p *plan) goal() float64 { return max(relaxed, goal*p.even) }

func (p *plan) isOverloaded(m int32) bool {
	var backlog, records float64
	for _, i := range p.owned[m] {
		// Skip a partition whose work reaches the member's speed limit for a
		// single partition. Such a partition lags even if the member is not
		// overloaded.
		if member := p.Members[m]; p.Work[i] < member.PartitionSpeed || member.PartitionSpeed == member.Speed {
			backlog, records = backlog+p.Backlog[i], records+p.waiting(i)
		}
	}
	if p.load[m] > 1 { // the member will not catch up by itself
		backlog *= 2
	}
	return p.load[m] > max(overloaded, uneven*p.even) && backlog > behind*p.Members[m].Speed && records >= queue
}

// waiting returns a partition's backlog in records. If the cost per record is
// unknown, any backlog counts as enough to reach the [queue] threshold.
func (p *plan) waiting(i int32) float64 {
	if p.Cost[i] == 0 {
		return math.Ceil(p.Backlog[i]) * queue
	}
	return p.Backlog[i] / p.Cost[i]
}

// rescue moves a lagging partition to a faster member if its owner is too slow
// even for that partition alone.
func (p *plan) rescue(from int32) {
	speed := p.Members[from].PartitionSpeed
	for _, i := range slices.Clone(p.owned[from]) {
		if !p.isSaturated(i) {
			continue
		}
		best, lowest := int32(-1), max(1, p.load[from], p.Work[i]/speed)
		for _, m := range p.table.Readers(int(p.topic[i])) {
			if with := p.load[m] + p.share(i, m); with < lowest && p.tooSlow(i, from, p.Members[m].PartitionSpeed) {
				best, lowest = m, with
			}
		}
		if best >= 0 {
			p.move(i, best, causeTooSlow)
		}
	}
}

// isSaturated reports whether a partition lags although its owner processes it
// at nearly the maximum speed for one partition.
func (p *plan) isSaturated(i int32) bool {
	speed := p.Members[p.owner[i]].PartitionSpeed
	return p.Work[i] > overloaded*speed && p.Backlog[i] > behind*speed && p.waiting(i) >= queue/2
}

// separate spreads a member's saturated partitions (see [plan.isSaturated])
// over other members. These partitions may be slowing each other down. Their
// owner cannot measure that effect, because it always processes them together.
func (p *plan) separate(from int32) {
	saturated := func(m int32) []int32 {
		return slices.DeleteFunc(slices.Clone(p.owned[m]), func(i int32) bool { return !p.isSaturated(i) })
	}
	list := saturated(from)
	for len(list) > 1 && p.Members[from].PartitionSpeed < p.Members[from].Speed {
		i, best, lowest := list[len(list)-1], int32(-1), overloaded
		for _, m := range p.table.Readers(int(p.topic[i])) {
			if with := p.load[m] + p.share(i, m); with < lowest && len(saturated(m)) < len(list)-1 &&
				!p.tooSlow(i, m, p.Members[from].PartitionSpeed) {
				best, lowest = m, with
			}
		}
		if best < 0 {
			return
		}
		p.move(i, best, causeOverload)
		list = list[:len(list)-1]
	}
}

// lightest finds the member whose load would be lowest after taking partition
// i, excluding the current owner. It returns that member and its new load. The
// member is -1 if no member would stay below the limit.
func (p *plan) lightest(i int32, limit float64) (best int32, load float64) {
	best, from := -1, p.owner[i]
	for _, m := range p.table.Readers(int(p.topic[i])) {
		if p.load[m] >= limit || m == from {
			continue
		}
		if with := p.load[m] + p.share(i, m); with < limit && !p.tooSlow(i, m, p.Members[from].PartitionSpeed) {
			best, limit = m, with
		}
	}
	return best, limit
}

// shed moves one partition off a member. It picks the move that minimizes the
// higher of the old and new owners' loads. It returns the new owner, or -1 if
// no move helps.
func (p *plan) shed(from int32, why cause) int32 {
	best, to, peak := int32(-1), int32(-1), p.load[from]-leastGain*p.even
	// Try large partitions first, so that the loop can stop early.
	slices.SortFunc(p.owned[from], p.largerFirst)
	for _, i := range p.owned[from] {
		without := p.load[from] - p.share(i, from)
		if without >= peak {
			break
		}
		if m, with := p.lightest(i, peak); m >= 0 {
			best, to, peak = i, m, max(with, without)
		}
	}
	if best >= 0 {
		p.move(best, to, why)
	}
	return to
}

func (p *plan) largerFirst(a, b int32) int {
	return cmp.Or(cmp.Compare(p.demand[b], p.demand[a]), cmp.Compare(a, b))
}

// exchange reduces the load of a member whose partitions are so large that no
// single move helps. It moves the member's second largest partition to another
// member, which gives up other partitions to make room. These moves are
// reverted unless the peak load clearly falls.
func (p *plan) exchange(from int32) bool {
	if len(p.owned[from]) < 2 || p.load[from] <= max(overloaded, uneven*p.even) {
		return false
	}
	i, to, room := p.owned[from][1], int32(-1), 0.0 // plan.shed has sorted the partitions, largest first
	for _, m := range p.table.Readers(int(p.topic[i])) {
		if m == from || len(p.owned[m]) == 0 || p.tooSlow(i, m, p.Members[from].PartitionSpeed) {
			continue
		}
		largest := slices.MinFunc(p.owned[m], p.largerFirst)
		if free := p.load[from] - p.share(largest, m) - p.share(i, m); free > room {
			to, room = m, free
		}
	}
	if to < 0 {
		return false
	}
	before, owner, causes := p.load[from], slices.Clone(p.owner), slices.Clone(p.causes)
	had := slices.Clone(p.owned[to])
	p.move(i, to, causeOverload)
	for more := true; more && p.load[to] > p.goal(); {
		more = p.shed(to, causeMakeRoom) >= 0
	}
	had = append(had, i)
	pays := p.load[to]*uneven < before && !slices.ContainsFunc(had, func(j int32) bool {
		return p.load[p.owner[j]]*uneven >= before
	})
	for _, j := range had {
		if !pays && p.owner[j] != owner[j] {
			p.move(j, owner[j], causes[j])
		}
	}
	return pays
}
