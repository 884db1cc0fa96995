package loadplan

import "slices"

// exchange reduces the load of a member whose partitions are so large that no
// single move helps. It moves the member's second largest partition to another
// member, which gives up other partitions to make room. These moves are
// reverted unless the highest load clearly falls.
func (p *plan) exchange(from int32) bool {
	if len(p.owned[from]) < 2 || p.load[from] <= overloaded {
		return false
	}
	slices.SortFunc(p.owned[from], p.largerFirst)
	i := p.owned[from][1]
	to := p.roomiest(i)
	if to < 0 || p.isQuiet(i) {
		return false
	}
	before := p.load[from]
	owner := slices.Clone(p.owner)
	causes := slices.Clone(p.causes)
	intake := slices.Clone(p.intake)
	affected := append(slices.Clone(p.owned[to]), i)
	p.move(i, to, causeOverload)
	for more := true; more; {
		more = p.shed(to, overloaded, causeMakeRoom)
	}
	stillHigh := func(j int32) bool { return p.load[p.owner[j]]*clearGain >= before }
	if !slices.ContainsFunc(affected, stillHigh) {
		return true
	}
	for _, j := range affected {
		if p.owner[j] != owner[j] {
			p.move(j, owner[j], causes[j])
		}
	}
	p.intake = intake
	return false
}

// roomiest returns the member that would have the lowest load with only its
// largest partition and partition i, or -1.
func (p *plan) roomiest(i int32) int32 {
	best := int32(-1)
	lowest := p.load[p.owner[i]]
	for _, m := range p.unit[i].Members {
		if len(p.owned[m]) == 0 || !p.mayTake(i, m) {
			continue
		}
		largest := slices.MinFunc(p.owned[m], p.largerFirst)
		load := p.share(largest, m) + p.share(i, m)
		if load < lowest {
			best = m
			lowest = load
		}
	}
	return best
}
