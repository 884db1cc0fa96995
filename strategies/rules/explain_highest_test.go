package rules

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// ownedAtRandom returns a small group with weights, in which each partition has
// an owner.
func ownedAtRandom(random *rand.Rand) *strategy.Group {
	g := &strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: 3 + random.Int32N(6)}}}
	for m := range 2 + random.IntN(2) {
		g.Members = append(g.Members, strategy.Member{
			ID: fmt.Sprint("m", m), Topics: []string{"t"}, Generation: 1, Capacity: max(1, random.Int32N(3)),
			Owned: []strategy.TopicPartitions{{Topic: "t"}},
		})
	}

	for p := range g.Topics[0].Partitions {
		g.Topics[0].Weights = append(g.Topics[0].Weights, float64(1+random.IntN(9)))
		owned := &g.Members[random.IntN(len(g.Members))].Owned[0]
		owned.Partitions = append(owned.Partitions, p)
	}
	return g
}

// highestInTable returns the highest ratio in an explanation, and the lowest
// that a move of its partition would make of that.
func highestInTable(e *strategy.Explanation) (now, best float64) {
	var ratios []float64
	for _, c := range e.Members {
		ratios = append(ratios, c.Ratio)
	}
	now = slices.Max(ratios)
	best = now

	holder := slices.IndexFunc(e.Members, func(c strategy.Candidate) bool { return c.Member == e.Owner })
	for m, c := range e.Members {
		if c.Effect == strategy.EffectBetter {
			then := slices.Clone(ratios)
			then[holder] = e.Members[holder].RatioThen
			then[m] = c.RatioThen
			best = min(best, slices.Max(then))
		}
	}
	return now, best
}

func TestExplanationOfTheHighestLoadAgreesWithItsTable(t *testing.T) {
	a, err := New(Config{Name: "rules", Weight: "partition.weight"})
	if err != nil {
		t.Fatal(err)
	}

	denied, affirmed := 0, 0
	for seed := range uint64(tune.Cases(16000)) {
		g := ownedAtRandom(rand.New(rand.NewPCG(seed, 1)))
		answer, err := a.Assign(t.Context(), g)
		if err != nil {
			t.Fatal(err)
		}

		for p := range g.Topics[0].Partitions {
			e, err := a.Explain(t.Context(), g, &answer, strategy.TopicPartition{Topic: "t", Partition: p})
			if err != nil {
				t.Fatal(err)
			}

			now, best := highestInTable(&e)
			agrees := true
			switch {
			case strings.Contains(e.Why, "would not lower the highest load"):
				denied++
				agrees = best == now
			case strings.Contains(e.Why, "would lower the highest load"):
				affirmed++
				agrees = best < now && strings.Contains(e.Why, "from "+brief(now)+" to "+brief(best))
			}
			if !agrees {
				t.Fatalf("seed %d: Why = %q, want it to agree with a change from %v to %v", seed, e.Why, now, best)
			}
		}
	}

	if denied == 0 || affirmed == 0 {
		t.Errorf("%d explanations deny it and %d affirm it, want some of each", denied, affirmed)
	}
}
