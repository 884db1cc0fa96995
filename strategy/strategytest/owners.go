package strategytest

import "github.com/assignkit/assignkit/strategy"

// intendedOwners returns each partition's owner, or the member that it is
// withheld for. It also reports whether each withheld partition names that
// member.
func intendedOwners(table *strategy.Table, a *strategy.Assignment) (owner []int32, complete bool) {
	indexes := make(map[string]int32, len(table.Group.Members))
	for m := range table.Group.Members {
		indexes[table.Group.Members[m].ID] = int32(m)
	}

	owner = table.Owners(a)
	complete = true
	for _, u := range a.Unassigned {
		number, exists := numberOf(table, u)
		if !exists || u.Reason != strategy.ReasonWithheld {
			continue
		}
		if m, named := indexes[u.For]; named {
			owner[number] = m
		} else {
			complete = false
		}
	}
	return owner, complete
}

// numberOf returns the number of an unassigned partition, if it exists.
func numberOf(table *strategy.Table, u strategy.Unassigned) (number int, exists bool) {
	topic, known := table.Topic(u.Topic)
	if !known || u.Partition < 0 || u.Partition >= table.Group.Topics[topic].Partitions {
		return 0, false
	}
	return table.Base(topic) + int(u.Partition), true
}

// ownerCounts returns each member's number of partitions.
func ownerCounts(table *strategy.Table, owner []int32) []int {
	counts := make([]int, len(table.Group.Members))
	for _, m := range owner {
		if m >= 0 {
			counts[m]++
		}
	}
	return counts
}
