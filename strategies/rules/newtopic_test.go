package rules_test

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// Only the new members may own a whole set, and their limits are too low for all
// sets. ownersBy checks that no set has two owners.
func TestOldTopicsStayReadWhenMembersJoinWithMore(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		partitions := rapid.IntRange(1, 8).Draw(t, "partitions")
		oldTopics := rapid.IntRange(1, 3).Draw(t, "old topics")
		oldMembers := rapid.IntRange(1, 4).Draw(t, "old members")
		limit := (partitions+oldMembers-1)/oldMembers*oldTopics + rapid.IntRange(0, 4).Draw(t, "spare")
		joiners := rapid.SliceOfN(rapid.IntRange(1, 2), 1, 3).Draw(t, "further topics of each new member")
		isRunning := rapid.Bool().Draw(t, "the old members own partitions")
		topics := []string{"t0", "t1", "t2", "t3", "t4"}[:oldTopics+2]
		config := rules.Config{Together: "partition.number", Limit: strconv.Itoa(limit)}

		for name, a := range underEveryAssignor(t, config) {
			g := &strategy.Group{Name: "g", Generation: 1}
			for _, topic := range topics {
				g.Topics = append(g.Topics, strategy.Topic{Name: topic, Partitions: int32(partitions)})
			}
			for m := range oldMembers {
				g.Members = append(g.Members, strategy.Member{ID: fmt.Sprint("old", m), Topics: topics[:oldTopics]})
			}
			if isRunning {
				rebalance(t, name, a, g)
			}

			for m, further := range joiners {
				joiner := strategy.Member{ID: fmt.Sprint("new", m), Topics: topics[:oldTopics+further]}
				g.Members = append(g.Members, joiner)
				owners := rebalance(t, name, a, g)

				if old := owners[:oldTopics*partitions]; slices.Contains(old, strategy.NoOwner) {
					t.Fatalf("%s: owners of the old topics = %v, want one for each partition", name, old)
				}
				if again := rebalance(t, name, a, g); !slices.Equal(again, owners) {
					t.Fatalf("%s: a second rebalance gives %v, want %v", name, again, owners)
				}
			}
		}
	})
}

// rebalance assigns a group, and makes the members own the result.
func rebalance(t *rapid.T, name string, a strategy.Assignor, g *strategy.Group) []int32 {
	table, owners := ownersBy(t, name, a, g)
	owned := table.Assignment(owners).Members
	for m := range g.Members {
		g.Members[m].Owned = owned[g.Members[m].ID]
		g.Members[m].Generation = g.Generation
	}
	g.Generation++
	return owners
}

func TestExplanationLeavesOutTheUnreadPartOfASet(t *testing.T) {
	a := mustNew(t, rules.Config{Together: "partition.number", Limit: "2"})
	g := measured(strategy.Topic{Name: "t"}, strategy.Topic{Name: "u"})
	g.Members[0].Topics = []string{"t"}
	answer, err := a.Assign(t.Context(), g)
	if err != nil || strategy.Count(answer.Members["a"]) != 1 {
		t.Fatalf("Assign() = %v, %v, want one partition for a", answer.Members, err)
	}
	partition := strategy.TopicPartition{Topic: "t", Partition: answer.Members["a"][0].Partitions[0]}

	explanation, err := a.Explain(t.Context(), g, &answer, partition)

	if err != nil || explanation.Holder().Barred != "" {
		t.Errorf("Explain() = %+v, %v, want an owner that nothing bars", explanation, err)
	}
}
