package history

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/strategy"
)

// The names "ab", "a" and "b" give different lists the same hash.
var anyTopics = rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "ab", "c"}), 0, 4)

func TestEqualSubscriptionsShareOneSortedList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		lists := newSubscriptions()
		for range 8 {
			given := anyTopics.Draw(t, "topics")

			got, again := lists.sorted(given), lists.sorted(slices.Clone(given))

			want := slices.Compact(slices.Sorted(slices.Values(given)))
			if !slices.Equal(got, want) || idOf(got) != idOf(again) {
				t.Fatalf("sorted(%q) = %q at %p and %p, want %q at one address", given, got, got, again, want)
			}
		}
	})
}

func TestSubscribersHasTheTopicsOfTheLastGeneration(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		lists := rapid.SliceOfN(anyTopics, 1, 4).Draw(t, "lists")
		var s subscribers
		for range 6 {
			var members []*Member
			var want []string
			for _, list := range rapid.SliceOfN(rapid.SampledFrom(lists), 0, 3).Draw(t, "members") {
				members = append(members, &Member{Topics: list})
				want = append(want, list...)
			}
			slices.Sort(want)
			want = slices.Compact(want)

			s.update(members)

			if got := slices.Sorted(maps.Keys(s.topics)); !slices.Equal(got, want) {
				t.Fatalf("the subscribed topics are %q, want %q", got, want)
			}
		}
	})
}

func TestMembersWithOnePatternShareItsTopics(t *testing.T) {
	owner := func(pattern, topic string, named ...string) *Member {
		return &Member{Pattern: pattern, Topics: named, Assigned: []strategy.TopicPartitions{{Topic: topic}}}
	}
	members := []*Member{owner(".", "b"), owner(".", "a"), owner(".", "a", "z"), owner("x", "x"), owner("", "y", "y")}

	newConsumer().subscribeByPattern(members)

	for i, want := range [][]string{{"a", "b"}, {"a", "b"}, {"a", "b", "z"}, {"x"}, {"y"}} {
		if got := members[i].Topics; !slices.Equal(got, want) {
			t.Errorf("member %d subscribes to %q, want %q", i, got, want)
		}
	}
	if idOf(members[0].Topics) != idOf(members[1].Topics) {
		t.Error("two members with the same pattern have a list each, want one list")
	}
}
