package strategy_test

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// pinned gives a partition to the member that rendezvous chooses, and leaves
// every fifth unread.
func pinned(c strategy.Choice) *strategy.Member {
	if c.Partition%5 == 4 {
		return nil
	}
	return rendezvous(c)
}

// failingOn returns an assignor like pinned that fails for one topic.
func failingOn(topic string, fail func() *strategy.Member) strategy.Assignor {
	return strategy.Choose("pinned", func(c strategy.Choice) *strategy.Member {
		if c.Topic == topic {
			return fail()
		}
		return pinned(c)
	})
}

func panics() *strategy.Member { panic("no such label") }

// settledOwners returns each partition's owner after two rounds.
func settledOwners(t *testing.T, a strategy.Assignor, g *strategy.Group) map[strategy.TopicPartition]string {
	t.Helper()
	next, _ := round(t, a, g)
	_, assignment := round(t, a, next)

	owners := map[strategy.TopicPartition]string{}
	for member, list := range assignment.Members {
		for _, topic := range list {
			for _, p := range topic.Partitions {
				owners[strategy.TopicPartition{Topic: topic.Topic, Partition: p}] = member
			}
		}
	}
	return owners
}

func TestFallbackKeepsTheChoicesOfAFunctionThatFailsForOneTopic(t *testing.T) {
	stranger := func() *strategy.Member { return &strategy.Member{ID: "stranger"} }
	other := strategy.Choose("fewest", fewest)

	for name, chain := range map[string]*strategy.FallbackAssignor{
		"a panic, and the last resort": strategy.Fallback(failingOn("a", panics)),
		"a panic, and a fallback":      strategy.Fallback(failingOn("a", panics), other),
		"a panic under a wrapper":      strategy.Fallback(strategy.WithSignals(failingOn("a", panics), "lag")),
		"a member that is not offered": strategy.Fallback(failingOn("a", stranger)),
	} {
		t.Run(name, func(t *testing.T) {
			chain.Logger = slog.New(slog.DiscardHandler)
			for seed := range uint64(tune.Cases(1600)) {
				r := rand.New(rand.NewPCG(seed, 0))
				g := drawOwned(r, seed%2 == 0)
				g.Members[0].Draining = r.IntN(4) == 0
				want := settledOwners(t, strategy.Choose("pinned", pinned), g)

				got := settledOwners(t, chain, g)

				for p, owner := range want {
					if p.Topic != "a" && got[p] != owner || got[p] == "" {
						t.Fatalf("seed %d: owner of %v = %q, want %q, or any for topic a", seed, p, got[p], owner)
					}
				}
				for p, owner := range got {
					if p.Topic != "a" && want[p] == "" {
						t.Fatalf("seed %d: owner of %v = %q, want none", seed, p, owner)
					}
				}
			}
		})
	}
}

func TestFallbackDecidesAllIfTheFunctionFailsForAll(t *testing.T) {
	all := []strategy.TopicPartitions{{Topic: "a", Partitions: []int32{0, 1, 2, 3}}}
	g := &strategy.Group{
		Topics: []strategy.Topic{{Name: "a", Partitions: 4}},
		Members: []strategy.Member{
			{ID: "new", Topics: []string{"a"}},
			{ID: "old", Topics: []string{"a"}, Owned: all},
		},
	}
	var failures []strategy.Failure
	chain := strategy.Fallback(failingOn("a", panics), strategy.Choose("fewest", fewest))
	chain.Logger = slog.New(slog.DiscardHandler)
	chain.OnFailure = func(f strategy.Failure) { failures = append(failures, f) }

	assignment, err := chain.Assign(t.Context(), g)

	if err != nil || len(assignment.Unassigned) != 2 {
		t.Errorf("Assign() = %+v, %v, want two partitions withheld for the new member", assignment, err)
	}
	if len(failures) != 1 || failures[0].Cause != strategy.CausePanic {
		t.Errorf("failures = %+v, want only the panic", failures)
	}
}

// The fallback breaks the function's choices for topic b, so the last resort
// assigns topic a.
func TestFailedPartitionsKeepToTheFallbacksEligibleMembers(t *testing.T) {
	topics := []string{"a", "b"}
	g := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "a", Partitions: 4}, {Name: "b", Partitions: 4}},
		Members: []strategy.Member{{ID: "first", Topics: topics}, {ID: "last", Topics: topics}},
	}
	function := strategy.Choose("pinned", func(c strategy.Choice) *strategy.Member {
		if c.Topic == "a" {
			return panics()
		}
		return c.Members[int(c.Partition)%2]
	})
	onlyLast := strategy.ConstraintsFunc(func(table *strategy.Table) strategy.Constraints {
		return strategy.Constraints{Eligible: func(m, _ int) bool { return table.Group.Members[m].ID == "last" }}
	})
	chain := strategy.Fallback(function, strategy.ChooseWithin("safe", onlyLast, fewest))
	chain.Logger = slog.New(slog.DiscardHandler)

	assignment, err := chain.Assign(t.Context(), g)

	want := "map[first:[{b [0 2]}] last:[{a [0 1 2 3]} {b [1 3]}]]"
	if got := fmt.Sprint(assignment.Members); err != nil || got != want {
		t.Errorf("Assign() = %s, %v, want %s", got, err, want)
	}
}
