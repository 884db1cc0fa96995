package strategytest

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func countFunc[T any](list []T, match func(T) bool) (n int) {
	for _, x := range list {
		if match(x) {
			n++
		}
	}
	return n
}

// checkMinority expects a feature in some cases, but in fewer than half.
func checkMinority(t *testing.T, feature string, count, total int) {
	t.Helper()
	if count == 0 || 2*count >= total {
		t.Errorf("%s: %d of %d, want some, and fewer than half", feature, count, total)
	}
}

func TestGeneratedGroupIsMostlyOwnedAndHasANewcomer(t *testing.T) {
	g := shape{topics: 1, partitions: 1000, members: 10}.make(rand.New(rand.NewPCG(1, 1)))

	table, err := strategy.Tabulate(g)
	if err != nil {
		t.Fatal(err)
	}
	checkMinority(t, "unowned partitions", countFunc(table.Keepers(), func(m int32) bool { return m < 0 }), table.Len())
	if n := countFunc(g.Members, func(m strategy.Member) bool { return len(m.Owned) == 0 }); n != 1 {
		t.Errorf("%d members own nothing, want 1", n)
	}
}

func TestSubscriptionsDifferOnlyInAMixedGroup(t *testing.T) {
	const topics, members = 20, 20

	for _, with := range []traits{0, withSubscriptions} {
		g := shape{topics: topics, partitions: 1, members: members, with: with}.make(rand.New(rand.NewPCG(1, 1)))

		missing := topics * members
		for _, m := range g.Members {
			missing -= len(m.Topics)
		}
		if with == withSubscriptions {
			checkMinority(t, "missing subscriptions", missing, topics*members)
		} else if missing > 0 {
			t.Errorf("%d subscriptions are missing, want none", missing)
		}
	}
}

func TestOdditiesOccurInAMinority(t *testing.T) {
	const size = 300
	g := shape{topics: size, partitions: 4, members: size, with: withOddities}.make(rand.New(rand.NewPCG(1, 1)))
	partitions := map[string]int32{}
	for _, topic := range g.Topics {
		partitions[topic.Name] = topic.Partitions
	}
	ofUnknownTopic := func(tp strategy.TopicPartitions) bool { return tp.Topic == "unknown" }
	outOfRange := func(tp strategy.TopicPartitions) bool {
		size, known := partitions[tp.Topic]
		return known && (slices.Min(tp.Partitions) < 0 || slices.Max(tp.Partitions) >= size)
	}

	for feature, has := range map[string]func(strategy.Member) bool{
		"static members":     func(m strategy.Member) bool { return m.InstanceID != "" },
		"labels":             func(m strategy.Member) bool { return m.Labels != nil },
		"stale generations":  func(m strategy.Member) bool { return m.Generation >= 0 && m.Generation < 8 },
		"unknown topics":     func(m strategy.Member) bool { return slices.ContainsFunc(m.Owned, ofUnknownTopic) },
		"unknown partitions": func(m strategy.Member) bool { return slices.ContainsFunc(m.Owned, outOfRange) },
	} {
		checkMinority(t, feature, countFunc(g.Members, has), size)
	}

	for feature, has := range map[string]func(strategy.Topic) bool{
		"the largest size": func(topic strategy.Topic) bool { return topic.Partitions == 4 },
		"weights":          func(topic strategy.Topic) bool { return topic.Weights != nil },
		"leader racks":     func(topic strategy.Topic) bool { return topic.LeaderRacks != nil },
	} {
		checkMinority(t, feature, countFunc(g.Topics, has), size)
	}
}

func TestSomeVariationsOfLikeHaveDrainingMembers(t *testing.T) {
	var members []strategy.Member
	for _, g := range groupsLike(alike(4, 4)) {
		members = append(members, g.Members...)
	}

	draining := countFunc(members, func(m strategy.Member) bool { return m.Draining })

	checkMinority(t, "draining members", draining, len(members))
}
