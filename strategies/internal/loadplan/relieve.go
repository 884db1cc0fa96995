package loadplan

import (
	"cmp"
	"context"
	"slices"
)

const (
	// A member gives up partitions only if it exceeds both thresholds.
	overloaded = 0.9 // the member's load
	behind     = 0.2 // backlog in seconds
	// It gives them up until its load falls to this multiple of a perfectly even
	// load, or to comfortable if that is higher.
	goal = 1.05
	// A member takes partitions if its load is below roomy. It also does if its
	// load is below full, and lower than their owner's by more than gap.
	// Smaller differences may be errors of measurement.
	roomy = 0.85
	gap   = 0.35
	full  = 0.95
	// mostIntake is the load that a member takes on in one rebalance, unless it
	// takes only one partition. A partition may cost several times more until its
	// new owner's caches are warm.
	mostIntake = 0.15
	// clearGain is the factor by which the highest load must fall, if a move
	// overloads the new owner.
	clearGain = 1.1
	// clearlyFaster is the ratio above which a difference between two speeds is
	// not just measurement noise.
	clearlyFaster = 1.3
)

// relieve moves partitions off the members that fall behind, and then off those
// that are crowded.
func (p *plan) relieve(ctx context.Context) {
	var shedding []int32
	for _, m := range p.active {
		if p.isOverloaded(m) {
			shedding = append(shedding, m)
		}
		p.rescue(m)
	}

	// Help the most loaded member, trying a single move before those that
	// disturb several partitions. A member leaves the list when nothing helps.
	for len(shedding) > 0 && ctx.Err() == nil {
		from := slices.MaxFunc(shedding, func(a, b int32) int { return cmp.Compare(p.load[a], p.load[b]) })
		moved := p.shed(from, overloaded, causeOverload)
		if !moved {
			moved = p.exchange(from)
		}
		if !moved {
			moved = p.swap(from)
		}
		if !moved {
			// No member has enough room, so at least share the overload.
			moved = p.shed(from, p.load[from]/clearGain, causeOverload)
		}
		if !moved {
			shedding = slices.DeleteFunc(shedding, func(m int32) bool { return m == from })
		}
	}

	p.giveBack(ctx)
}

// isOverloaded reports whether member m has both a high load and a lasting
// backlog.
func (p *plan) isOverloaded(m int32) bool {
	var backlog float64
	for _, i := range p.owned[m] {
		for _, j := range p.unit[i].Partitions {
			backlog += p.Backlog[j]
		}
	}
	return p.load[m] > overloaded && p.isLasting(m, backlog/p.Members[m].Speed)
}

// isLasting reports whether member m's backlog of so many seconds is more than a
// burst. Its meter has already left out bursts as long as its own, so only the
// excess of a longer one may remain.
func (p *plan) isLasting(m int32, seconds float64) bool {
	return seconds > max(behind, p.burst-p.Members[m].Burst)
}

// mayTake reports whether member m's limit and load both allow partition i.
func (p *plan) mayTake(i, m int32) bool { return p.belowLimit(i, m) && p.mayRelieve(i, m) }

// mayRelieve reports whether member m has the capacity for partition i. A member
// with a delay may be falling behind too, before its averages show that.
func (p *plan) mayRelieve(i, m int32) bool {
	from := p.owner[i]
	hasRoom := p.load[m] < max(roomy, min(full, p.load[from]-gap))
	mayGrow := p.intake[m] == 0 || p.intake[m]+p.share(i, m) <= mostIntake
	return m != from && hasRoom && mayGrow && p.Members[m].Delay == 0 &&
		!p.tooSlow(i, m, p.Members[from].PartitionSpeed)
}

// lightest finds the member whose load would be lowest after taking the
// partition, among those that the function accepts. It returns that member and
// its new load. The member is -1 if none would stay below the limit.
func (p *plan) lightest(partition int32, limit float64, accepts func(m int32) bool) (best int32, load float64) {
	best = -1
	for _, member := range p.unit[partition].Members {
		if p.load[member] >= limit {
			continue
		}
		newLoad := p.load[member] + p.share(partition, member)
		if newLoad < limit && p.mayTake(partition, member) && accepts(member) {
			best = member
			limit = newLoad
		}
	}
	return best, limit
}

func anyMember(int32) bool { return true }

// rescue moves a lagging partition to a faster member if its owner is too slow
// even for that partition alone. The owner may have idle slots all the same.
func (p *plan) rescue(from int32) {
	speed := p.Members[from].PartitionSpeed

	// Iterate over a copy, because move deletes from the list.
	for _, partition := range slices.Clone(p.owned[from]) {
		if p.Work[partition] <= overloaded*speed || !p.isLasting(from, p.Backlog[partition]/speed) {
			continue
		}

		// The new owner may end up overloaded, if less so than the old one is.
		// The old owner's load caps the partition's work, so count that in full
		// too.
		limit := max(1, p.load[from], p.Work[partition]/speed)
		isFaster := func(m int32) bool { return p.tooSlow(partition, from, p.Members[m].PartitionSpeed) }
		to, _ := p.lightest(partition, limit, isFaster)
		if to >= 0 {
			to = p.preferLocal(partition, to, func(m int32) bool { return p.mayTake(partition, m) && isFaster(m) })
			p.move(partition, to, causeTooSlow)
		}
	}
}

// shed moves one partition off a member that is above its goal. It picks the
// move that minimizes the higher of the old and new owners' loads, and leaves
// the new owner below the limit. It reports whether any move helps.
func (p *plan) shed(from int32, limit float64, why cause) bool {
	if p.load[from] <= max(comfortable, goal*p.even) {
		return false
	}

	best, to := int32(-1), int32(-1)
	peak := p.load[from] * (1 - rounding)
	// Try large partitions first, so that the loop can stop early.
	slices.SortFunc(p.owned[from], p.largerFirst)
	for _, partition := range p.owned[from] {
		fromLoad := p.load[from] - p.share(partition, from)
		if fromLoad >= peak || p.isQuiet(partition) {
			break
		}
		member, toLoad := p.lightest(partition, min(limit, peak), anyMember)
		if member >= 0 {
			best = partition
			to = member
			peak = max(toLoad, fromLoad)
		}
	}

	if best >= 0 {
		to = p.preferLocal(best, to, func(m int32) bool { return p.mayTake(best, m) })
		p.move(best, to, why)
	}
	return best >= 0
}

func (p *plan) largerFirst(a, b int32) int {
	return cmp.Or(cmp.Compare(p.demand[b], p.demand[a]), cmp.Compare(a, b))
}

// exchange reduces the load of a member whose partitions are so large that no
// single move helps. It moves the member's second largest partition to another
// member, which gives up other partitions to make room. These moves are
// reverted unless the highest load clearly falls.
func (p *plan) exchange(from int32) bool {
	if len(p.owned[from]) < 2 || p.load[from] <= overloaded {
		return false
	}

	slices.SortFunc(p.owned[from], p.largerFirst)
	partition := p.owned[from][1]
	to := p.roomiest(partition)
	if to < 0 || p.isQuiet(partition) {
		return false
	}

	// Save what is needed to revert the moves.
	oldLoad := p.load[from]
	oldOwner := slices.Clone(p.owner)
	oldCauses := slices.Clone(p.causes)
	oldIntake := slices.Clone(p.intake)
	affected := append(slices.Clone(p.owned[to]), partition)

	p.move(partition, to, causeOverload)
	for more := true; more; {
		more = p.shed(to, overloaded, causeMakeRoom)
	}
	stillHigh := func(j int32) bool { return p.load[p.owner[j]]*clearGain >= oldLoad }
	if !slices.ContainsFunc(affected, stillHigh) {
		return true
	}

	for _, j := range affected {
		if p.owner[j] != oldOwner[j] {
			p.move(j, oldOwner[j], oldCauses[j])
		}
	}
	// Moving back adds to the intake too, so restore that last.
	p.intake = oldIntake
	return false
}

// roomiest returns the member that would have the lowest load with only its
// largest partition and the given one. It returns -1 if none would be below the
// present owner's load.
func (p *plan) roomiest(partition int32) int32 {
	best := int32(-1)
	lowest := p.load[p.owner[partition]]
	for _, member := range p.unit[partition].Members {
		if len(p.owned[member]) == 0 || !p.mayTake(partition, member) {
			continue
		}
		largest := slices.MinFunc(p.owned[member], p.largerFirst)
		load := p.share(largest, member) + p.share(partition, member)
		if load < lowest {
			best = member
			lowest = load
		}
	}
	return best
}

// giveBack evens out the partition counts that earlier moves have left uneven,
// if that also evens out the load. Shedding alone would leave a member near its
// limit for good, because its backlog swings and now and then clears by chance.
func (p *plan) giveBack(ctx context.Context) {
	for _, from := range p.active {
		for ctx.Err() == nil && p.isCrowded(from) {
			i, to := p.bestToGiveBack(from)
			if i < 0 {
				break
			}
			to = p.preferLocal(i, to, func(m int32) bool { return p.mayTake(i, m) && p.hasFewer(m, i) })
			p.move(i, to, causeCrowded)
		}
	}
}

// isCrowded reports whether member m is near its limit, and has recently
// kept records waiting.
func (p *plan) isCrowded(m int32) bool { return p.load[m] > overloaded && p.Members[m].Burst > 0 }

// hasFewer reports whether member m, with partition i, would have no more
// partitions than its owner without it.
func (p *plan) hasFewer(m, i int32) bool {
	from := p.owner[i]
	return p.perCapacity(m, int(p.count[m]+p.size(i))) <= p.perCapacity(from, int(p.count[from]-p.size(i)))
}

// bestToGiveBack returns the move to a member with fewer partitions that leaves
// the higher of the two loads lowest. The partition is -1 if there is none.
func (p *plan) bestToGiveBack(from int32) (best, to int32) {
	best, to = -1, -1
	peak := p.load[from] * (1 - rounding)
	for _, partition := range p.owned[from] {
		if p.isQuiet(partition) || p.causes[partition] != causeNone {
			continue
		}

		hasFewer := func(m int32) bool { return p.hasFewer(m, partition) }
		member, toLoad := p.lightest(partition, min(peak, comfortable), hasFewer)
		after := max(toLoad, p.load[from]-p.share(partition, from))
		if member >= 0 && after < peak {
			best = partition
			to = member
			peak = after
		}
	}
	return best, to
}
