package strategytest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// noteIdleMembers lets a member join stable groups, and notes the first in
// which a member stays idle. That is no fault, as a policy may want standbys.
func (c *checker) noteIdleMembers() {
	if c.Like != nil && c.noteIdleAfterJoin(subscribed(c.Like), false) {
		return
	}

	// A quota that is rounded up leaves a member idle only for some counts.
	for members := 1; members <= 4; members++ {
		for partitions := int32(2); partitions <= 12; partitions++ {
			if c.noteIdleAfterJoin(alike(members, partitions), true) {
				return
			}
		}
	}

	// An assignor that starts again for each topic gives these to one member.
	small := alike(1, 1)
	small.Topics = append(small.Topics, strategy.Topic{Name: "u", Partitions: 1})
	small.Members[0].Topics = []string{"t", "u"}
	c.noteIdleAfterJoin(small, true)
}

// noteIdleAfterJoin lets a twin of the fullest member join. It makes a note if
// one of the two is then idle, or any member if all are alike. It reports
// whether it did.
func (c *checker) noteIdleAfterJoin(group *strategy.Group, allAlike bool) bool {
	group, stable := c.stabilize(group)
	if !stable || len(group.Members) == 0 {
		return false
	}

	// The twin has the fullest member's topics, labels and rack, so the policy
	// should be able to give it the same partitions.
	model := slices.MaxFunc(group.Members, byCount)
	twin := model
	twin.ID += "-new"
	twin.InstanceID = ""
	twin.Owned = nil
	twin.Generation = strategy.NoGeneration
	group.Members = append(group.Members, twin)

	group, stable = c.stabilize(group)
	if !stable {
		return false
	}

	// A member with a single partition has nothing to share.
	peers := slices.DeleteFunc(slices.Clone(group.Members), func(m strategy.Member) bool {
		return !allAlike && m.ID != model.ID && m.ID != twin.ID
	})
	emptiest := slices.MinFunc(peers, byCount)
	fullest := slices.MaxFunc(peers, byCount)
	if strategy.Count(emptiest.Owned) > 0 || strategy.Count(fullest.Owned) < 2 || c.isOneUnit(group, fullest) {
		return false
	}

	var sizes []string
	for _, topic := range group.Topics[:min(len(group.Topics), 5)] {
		sizes = append(sizes, fmt.Sprintf("%s=%d", topic.Name, topic.Partitions))
	}
	if len(sizes) < len(group.Topics) {
		sizes = append(sizes, "...")
	}
	c.notef("after a join, with %d members on %s, member %q stays idle, while %q, which is like it, "+
		"has %d partitions; %s",
		len(group.Members), strings.Join(sizes, ","), emptiest.ID, fullest.ID, strategy.Count(fullest.Owned), fixIdle)
	return true
}

// isOneUnit reports whether the constraints or the stated units keep all of a
// member's partitions together.
func (c *checker) isOneUnit(group *strategy.Group, member strategy.Member) bool {
	policy, err := c.policyFor(testGroup{"a new member", group})
	if err != nil {
		return false
	}

	hasOneName := func(unitOf func(partition int) string) bool {
		units := map[string]bool{}
		for _, p := range partitionlist.Flatten(member.Owned) {
			topic, _ := policy.table.Topic(p.Topic)
			units[unitOf(policy.table.Base(topic)+int(p.Partition))] = true
		}
		return len(units) == 1 && !units[""]
	}

	names, _ := c.unitsFor(c.shared, "a new member", policy.table) // the rule "valid" reports a failure
	return policy.Together != nil && hasOneName(policy.Together) ||
		names != nil && hasOneName(func(i int) string { return names[i] })
}

func byCount(a, b strategy.Member) int { return strategy.Count(a.Owned) - strategy.Count(b.Owned) }

// stabilize returns the group after a rebalance, and whether that succeeded.
func (c *checker) stabilize(group *strategy.Group) (*strategy.Group, bool) {
	for range maxRounds {
		joined := testGroup{"a new member", group}
		got := c.assign(context.Background(), c.shared, joined)
		if !c.holds(joined, got, "in a rebalance") {
			return nil, false
		}

		group = nextRound(group, &got.answer)
		if !got.answer.Withholds() {
			return group, true
		}
	}
	return nil, false
}
