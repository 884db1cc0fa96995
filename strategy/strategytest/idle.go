package strategytest

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// noteIdleMember notes a member that has nothing in a stable group, while one
// like it has partitions to share. That is no fault, as a policy may want
// standbys.
func (c *checker) noteIdleMember(stable testGroup, with traits) {
	const kind = "idle"
	if c.hasNote(kind, with) {
		return
	}

	for _, idle := range stable.Members {
		if strategy.Count(idle.Owned) > 0 || idle.Draining {
			continue
		}
		differs := func(m strategy.Member) bool { return !isLike(m, idle) }
		peers := slices.DeleteFunc(slices.Clone(stable.Members), differs)
		fullest := slices.MaxFunc(peers, byCount)
		count := strategy.Count(fullest.Owned)
		if count < 2 {
			continue
		}

		if c.mayShare(stable, fullest, idle) {
			c.noteOn(kind, with, "%d members on %s leave one idle, while one like it has %d partitions; %s",
				len(stable.Members), stable.topicSizes(), count, fixIdle)
		}
		return // each further try would ask for the constraints again
	}
}

// isLike reports whether two members differ only in their ids and their past.
func isLike(a, b strategy.Member) bool {
	return slices.Equal(a.Topics, b.Topics) && a.Rack == b.Rack && a.Share() == b.Share() && a.Uptime == b.Uptime &&
		maps.Equal(a.Labels, b.Labels) && maps.Equal(a.Signals, b.Signals)
}

// mayShare reports whether the constraints and the stated units let the idle
// member take some of the owner's partitions, but not only all of them.
func (c *checker) mayShare(group testGroup, owner, idle strategy.Member) bool {
	policy, err := c.policyFor(group)
	if err != nil {
		return false
	}
	var owned []int
	for _, p := range partitionlist.Flatten(owner.Owned) {
		topic, _ := policy.table.Topic(p.Topic)
		owned = append(owned, policy.table.Base(topic)+int(p.Partition))
	}

	taker := slices.IndexFunc(policy.table.Group.Members, hasID(idle.ID))
	if policy.Eligible != nil && !slices.ContainsFunc(owned, func(i int) bool { return policy.Eligible(taker, i) }) {
		return false
	}

	isOneUnit := func(unitOf func(partition int) string) bool {
		first := unitOf(owned[0])
		return first != "" && !slices.ContainsFunc(owned, func(i int) bool { return unitOf(i) != first })
	}
	if policy.Together != nil && isOneUnit(policy.Together) {
		return false
	}
	names, _ := c.unitsFor(c.shared, group.name, policy.table) // the rule "valid" reports a failure
	return names == nil || !isOneUnit(func(i int) string { return names[i] })
}
