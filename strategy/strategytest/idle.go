package strategytest

import (
	"context"
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

// idleNewcomer lets a twin of the fullest member join a stable group. It returns a
// note if the twin gets nothing. That is no fault, as a policy may want standbys.
func (c *checker) idleNewcomer() string {
	g := &strategy.Group{
		Name: "group", Leader: "a", Topics: []strategy.Topic{{Name: "orders", Partitions: 12}},
		Members: []strategy.Member{{ID: "a", Topics: []string{"orders"}}, {ID: "b", Topics: []string{"orders"}}},
	}
	if c.Like != nil {
		g = subscribed(c.Like)
	}
	g, stable := c.stabilize(g)
	if !stable || len(g.Members) == 0 {
		return ""
	}
	fullest := g.Members[0]
	for _, m := range g.Members {
		if strategy.Count(m.Owned) > strategy.Count(fullest.Owned) {
			fullest = m
		}
	}
	twin := fullest
	twin.ID += "-new"
	twin.InstanceID = ""
	twin.Owned = nil
	twin.Generation = strategy.NoGeneration
	g.Members = append(g.Members, twin)
	g, stable = c.stabilize(g)
	if !stable {
		return ""
	}
	counts := map[string]int{}
	for _, m := range g.Members {
		counts[m.ID] = strategy.Count(m.Owned)
	}
	if counts[twin.ID] > 0 || counts[fullest.ID] < 2 {
		return ""
	}
	return fmt.Sprintf("a new member stays idle, while member %q, which is like it, keeps %d partitions; "+
		"unless it is meant as a standby, move partitions from their owners to members with fewer",
		fullest.ID, counts[fullest.ID])
}

// stabilize returns the group after a rebalance, and whether that succeeded.
func (c *checker) stabilize(g *strategy.Group) (*strategy.Group, bool) {
	for range maxRounds {
		a, err := c.assign(context.Background(), c.shared, testGroup{"a new member", g})
		if err != nil {
			c.ended = c.timeout.Load() != nil // Close may wait for the call
			return nil, false
		}
		g = nextRound(g, &a)
		if !a.Withholds() {
			return g, true
		}
	}
	return nil, false
}
