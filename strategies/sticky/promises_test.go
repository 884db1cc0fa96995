package sticky_test

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A partition withheld for a member goes to that member, or stays withheld, in
// the next round. This holds even if the assignor would now break a tie
// differently.
func TestPromisesAreKept(t *testing.T) {
	a := strategy.Cooperative(sticky.Assignor{})
	rapid.Check(t, func(t *rapid.T) {
		g := drawOwnedTopic(t)

		first, err := a.Assign(t.Context(), g)
		if err != nil {
			t.Fatal(err)
		}

		// Each member expects what was withheld for it. The old owner may
		// still be releasing the partition.
		next := &strategy.Group{Generation: 6, Topics: g.Topics, Members: slices.Clone(g.Members)}
		promised := map[int32]string{}
		for i := range next.Members {
			m := &next.Members[i]
			before := m.Owned
			m.Owned, m.Generation = first.Members[m.ID], 5
			for _, u := range first.Unassigned {
				if u.For == m.ID {
					promised[u.Partition] = m.ID
					m.Expecting = with(m.Expecting, u.Partition)
				}
				if holds(before, u.Partition) && rapid.Bool().Draw(t, "releasing") {
					m.Owned, m.Releasing = with(m.Owned, u.Partition), with(m.Releasing, u.Partition)
				}
			}
		}

		second, err := a.Assign(t.Context(), next)
		if err != nil {
			t.Fatal(err)
		}
		if err := strategy.Validate(next, &second, strategy.ProtocolCooperative); err != nil {
			t.Fatal(err)
		}

		for p, id := range promised {
			for _, u := range second.Unassigned {
				if u.Partition == p && u.For != id {
					t.Fatalf("t-%d is withheld for %q, want %s as promised", p, u.For, id)
				}
			}
			for other, list := range second.Members {
				if other != id && holds(list, p) {
					t.Fatalf("t-%d goes to %s, want %s as promised", p, other, id)
				}
			}
		}
	})
}

// drawOwnedTopic draws a group with one topic, most of whose partitions have an
// owner.
func drawOwnedTopic(t *rapid.T) *strategy.Group {
	partitions := rapid.Int32Range(1, 24).Draw(t, "partitions")
	members := rapid.IntRange(1, 6).Draw(t, "members")
	owned := make([][]int32, members)
	for p := range partitions {
		if m := rapid.IntRange(-1, members-1).Draw(t, "owner"); m >= 0 {
			owned[m] = append(owned[m], p)
		}
	}

	g := &strategy.Group{Generation: 5, Topics: []strategy.Topic{{Name: "t", Partitions: partitions}}}
	for i := range members {
		m := strategy.Member{ID: fmt.Sprintf("m%d", i), Topics: []string{"t"}, Generation: 4}
		m.Draining = rapid.IntRange(0, 4).Draw(t, "draining") == 0
		if len(owned[i]) > 0 {
			m.Owned = []strategy.TopicPartitions{{Topic: "t", Partitions: owned[i]}}
		}
		g.Members = append(g.Members, m)
	}
	return g
}

func holds(list []strategy.TopicPartitions, p int32) bool {
	return len(list) > 0 && slices.Contains(list[0].Partitions, p)
}

// with returns a list of topic t that also has partition p.
func with(list []strategy.TopicPartitions, p int32) []strategy.TopicPartitions {
	partitions := []int32{p}
	if len(list) > 0 {
		partitions = append(partitions, list[0].Partitions...)
	}
	slices.Sort(partitions)
	return []strategy.TopicPartitions{{Topic: "t", Partitions: slices.Compact(partitions)}}
}
