//go:build kafka && python && unix

package fleet

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// outcomes returns each assignment in which a cooperative rebalance can end.
// There are several, because a member misses a round if another one rejoins
// before its SyncGroup arrives. The next round may then break a tie differently.
func (g *group) outcomes(start owners) (ends []owners) {
	seen := map[string]bool{}
	var round func(now owners)
	round = func(now owners) {
		key := fmt.Sprint(now)
		if seen[key] {
			return
		}
		seen[key] = true
		assigned := g.assign(now)
		if maps.Equal(now, assigned) {
			ends = append(ends, now)
			return
		}
		for set := range 1 << len(g.members) {
			synced := map[string]bool{}
			for i, m := range g.members {
				synced[m.name] = set&(1<<i) != 0
			}
			next := maps.Clone(now)
			maps.DeleteFunc(next, func(p strategy.TopicPartition, owner string) bool {
				return synced[owner] && assigned[p] != owner
			})
			for p, owner := range assigned {
				if synced[owner] && now[p] == "" {
					next[p] = owner
				}
			}
			round(next)
		}
	}
	round(start)
	return ends
}

// assign returns the assignment that a classic group's leader computes in one
// round.
func (g *group) assign(now owners) owners {
	input := &strategy.Group{Topics: []strategy.Topic{
		{Name: "orders", Partitions: orders}, {Name: "payments", Partitions: payments},
	}}
	for _, m := range g.members {
		described := strategy.Member{ID: m.name, Topics: g.topics, Labels: m.labels(), Capacity: m.capacity}
		for topic, partitions := range now.of(m.name) {
			described.Owned = append(described.Owned, strategy.TopicPartitions{Topic: topic, Partitions: partitions})
		}
		input.Members = append(input.Members, described)
	}
	result, err := g.assignor.Assign(g.t.Context(), input.Canonical())
	check(g.t, err)
	assigned := owners{}
	for name, list := range result.Members {
		for _, tp := range list {
			assigned.give(name, tp.Topic, tp.Partitions...)
		}
	}
	return assigned
}

// The possible outcomes include an assignment that was observed on a real
// broker, after a Sarama member had missed a rebalance.
func TestOutcomes(t *testing.T) {
	text, err := os.ReadFile("testdata/policy.yaml")
	check(t, err)

	// That assignment was the search's, which a preference selects.
	const preference = `prefer: 'member.id == "java" && partition.number == 6 ? 1 : 0'`
	policy, err := rules.Parse("policy.yaml", append(text, preference...))
	check(t, err)
	g := &group{t: t, topics: []string{"orders", "payments"}, assignor: strategy.Cooperative(policy), members: []member{
		{name: "franz", tier: "silver", capacity: 2}, {name: "sarama", tier: "gold", capacity: 2},
		{name: "java", tier: "gold", capacity: 3},
	}}
	before := owners{}
	before.give("franz", "orders", 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11)
	before.give("sarama", "orders", 12, 13, 14, 15, 16, 17)
	before.give("sarama", "payments", 0, 1, 2, 3, 4, 5)
	late := maps.Clone(before)
	late.give("java", "orders", 6, 7, 8, 9, 10)
	late.give("java", "payments", 1, 2, 3, 4, 5)

	ends := g.outcomes(before)
	if len(ends) != 3 || !late.among(ends) {
		t.Errorf("got %v\nwant three outcomes, and among them %v", ends, late)
	}
	if i := slices.IndexFunc(ends, func(o owners) bool { return len(o) != orders+payments }); i >= 0 {
		t.Errorf("%v leaves partitions without an owner", ends[i])
	}
}
