package balance

import (
	"slices"
	"sort"
)

// equal reports whether every topic that can be assigned has the same
// subscribers, all with capacity 1. It returns these subscribers and the
// topics.
func (p *Problem) equal(all []int32) (members, topics []int32, ok bool) {
	topics = p.memory.int32s(len(p.Partitions))[:0]
	for topic := range p.Partitions {
		subscribers := p.subscribers(int32(topic), all)
		if p.Partitions[topic] == 0 || len(subscribers) == 0 {
			continue
		}
		if p.Start != nil && members != nil && !slices.Equal(subscribers, members) {
			return nil, nil, false
		}
		members = subscribers
		topics = append(topics, int32(topic))
	}

	if p.Capacity != nil {
		for _, m := range members {
			if p.Capacity[m] != 1 {
				return nil, nil, false
			}
		}
	}
	return members, topics, true
}

// quotas computes each member's load when all subscriptions are equal. Every
// member gets total/len(members) partitions, and each leftover partition goes
// to a different member. Members that already own more than the even share get
// the leftovers first, because that saves one move each.
func quotas(members, owned []int32, total int64, quota []int32) (low, high int32) {
	low = int32(total / int64(len(members)))
	rest := total % int64(len(members))
	high = low + int32(min(rest, 1))

	for _, m := range members {
		quota[m] = low
		if rest > 0 && owned[m] > low {
			quota[m]++
			rest--
		}
	}

	// The remaining leftovers save no move, and go out in member order.
	for _, m := range members {
		if rest == 0 {
			break
		}
		if quota[m] == low {
			quota[m]++
			rest--
		}
	}
	return low, high
}

// tolerantQuotas computes the loads in [low, high] with the fewest moves, and
// breaks ties by balance. Each member keeps its partitions up to the upper
// bound, and the rest go to the members with the lowest quotas. Members that
// are still below the lower bound get partitions from the members with the
// highest quotas.
func tolerantQuotas(members, owned []int32, total int64, low, high int32, quota []int32) {
	free := total
	for _, m := range members {
		quota[m] = min(owned[m], high)
		free -= int64(quota[m])
	}

	// If the free partitions cannot lift everyone to the lower bound, the
	// difference has to move.
	var missing int64
	for _, m := range members {
		missing += int64(max(0, low-quota[m]))
	}
	if missing > free {
		lowerHighest(members, quota, missing-free)
		free = missing
	}
	raiseLowest(members, quota, free)
}

// lowerHighest lowers the sum of the quotas by the given amount, always taking
// from the highest quota.
func lowerHighest(members, quota []int32, units int64) {
	above := func(level int32) (sum int64) {
		for _, m := range members {
			sum += int64(max(0, quota[m]-level))
		}
		return sum
	}

	// Find the lowest level to which all quotas can be cut without taking too
	// much.
	var highest int32
	for _, m := range members {
		highest = max(highest, quota[m])
	}
	level := int32(sort.Search(int(highest), func(level int) bool { return above(int32(level)) <= units }))

	// The first members at that level give up the remainder, one each.
	units -= above(level)
	for _, m := range members {
		quota[m] = min(quota[m], level)
		if units > 0 && quota[m] == level {
			quota[m]--
			units--
		}
	}
}

// raiseLowest raises the sum of the quotas by the given amount, always adding
// to the lowest quota.
func raiseLowest(members, quota []int32, units int64) {
	need := func(to int32) (sum int64) {
		for _, m := range members {
			sum += int64(max(0, to-quota[m]))
		}
		return sum
	}

	// Find the highest level to which the units can lift all quotas.
	tooHigh := sort.Search(aboveAnyCount, func(level int) bool { return need(int32(level)) > units })
	level := int32(tooHigh - 1)

	// The first members at that level get the remainder, one each.
	units -= need(level)
	for _, m := range members {
		quota[m] = max(quota[m], level)
		if units > 0 && quota[m] == level {
			quota[m]++
			units--
		}
	}
}

// hostQuotas is like [quotas], but uses the leftover partitions to even out the
// hosts' loads. The least loaded hosts are filled first, with at most one extra
// partition per member. Ties go to a host where the extra partition saves a
// move.
func hostQuotas(members, owned, host []int32, total int64, quota []int32) (low, high int32) {
	low = int32(total / int64(len(members)))
	rest := total % int64(len(members))
	high = low + int32(min(rest, 1))

	groups := hostGroups(members, host)
	savers := make([]int32, len(groups)) // per host, the members for which a leftover saves a move
	extra := make([]int32, len(groups))  // per host, the leftovers that it gets
	for g, group := range groups {
		for _, m := range group {
			quota[m] = low
			if owned[m] > low {
				savers[g]++
			}
		}
	}

	// Fill the hosts to the highest common load that the leftovers allow.
	hostLoad := func(g int) int64 { return int64(len(groups[g]))*int64(low) + int64(extra[g]) }
	takes := func(g int, level int64) int64 { return max(0, min(level-hostLoad(g), int64(len(groups[g])))) }
	need := func(level int64) (sum int64) {
		for g := range groups {
			sum += takes(g, level)
		}
		return sum
	}
	tooHigh := sort.Search(int(total)+2, func(level int) bool { return need(int64(level)) > rest })
	level := int64(tooHigh - 1)
	rest -= need(level)
	for g := range groups {
		extra[g] = int32(takes(g, level))
	}

	// Some hosts at that level get one more, first those where it saves a move.
	for _, saving := range []bool{true, false} {
		for g := range groups {
			hasRoom := hostLoad(g) == level && int(extra[g]) < len(groups[g])
			if rest > 0 && hasRoom && (savers[g] > extra[g]) == saving {
				extra[g]++
				rest--
			}
		}
	}

	// Within a host too, the members for which it saves a move come first.
	for g, group := range groups {
		for _, saving := range []bool{true, false} {
			for _, m := range group {
				if extra[g] > 0 && quota[m] == low && (owned[m] > low) == saving {
					quota[m]++
					extra[g]--
				}
			}
		}
	}
	return low, high
}

// hostGroups lists the members by host, in the order of each host's first
// member. A member whose host is unknown forms a group of its own.
func hostGroups(members, host []int32) [][]int32 {
	var groups [][]int32
	groupOf := make(map[int32]int)
	for _, member := range members {
		group, known := groupOf[host[member]]
		if !known || host[member] < 0 {
			group = len(groups)
			groups = append(groups, nil)
			groupOf[host[member]] = group
		}
		groups[group] = append(groups[group], member)
	}
	return groups
}
