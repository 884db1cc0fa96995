package loadplan

import "slices"

// isLocal reports whether member m's rack has a replica of partition i. Where
// racks are unknown, every member is local.
func (p *plan) isLocal(i, m int32) bool {
	in := p.problem
	if in.MemberRack == nil || in.MemberRack[m] < 0 {
		return true
	}
	racks := in.PartitionRacks[in.RackStart[i]:in.RackStart[i+1]]
	return len(racks) == 0 || slices.Contains(racks, in.MemberRack[m])
}

// preferLocal returns the member that gets partition i: the chosen one, unless
// it is in another rack and an accepted local member has spare capacity.
func (p *plan) preferLocal(i, chosen int32, accepts func(m int32) bool) int32 {
	if p.isLocal(i, chosen) {
		return chosen
	}
	lowest := comfortable
	for _, m := range p.unit[i].Members {
		with := p.load[m] + p.share(i, m)
		if with < lowest && p.isLocal(i, m) && accepts(m) {
			chosen = m
			lowest = with
		}
	}
	return chosen
}
