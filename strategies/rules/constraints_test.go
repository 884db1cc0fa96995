package rules_test

import (
	"context"
	"log/slog"
	"testing"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// embedding has the methods of the rules, and may narrow their constraints.
type embedding struct {
	*rules.Assignor
	excludesAll bool
}

func (e embedding) Constraints(ctx context.Context, table *strategy.Table) (strategy.Constraints, error) {
	within, err := e.Assignor.Constraints(ctx, table)
	if e.excludesAll {
		within.Eligible = func(int, int) bool { return false }
	}
	return within, err
}

// Package strategy takes the eligible members of rules in bulk, and asks any
// other assignor for each pair.
func TestMeasureForAgreesInBulkAndByPair(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		eligible := rapid.SampledFrom([]string{
			goldOnly, `member.labels.tier != "bronze"`, `[true][partition.number]`,
		}).Draw(t, "eligible")
		a, err := rules.New(rules.Config{Name: "test", Eligible: eligible, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatalf("New() = %v, want no error", err)
		}

		counts := rapid.SliceOfN(rapid.Int32Range(1, 3), 1, 4).Draw(t, "counts")
		g := tiered(2, []int32{1, 1, 1, 1}, counts)
		answer := strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}}
		for m := range g.Members {
			member := &g.Members[m]
			kept := rapid.IntRange(1, 2).Draw(t, "topics")
			member.Topics = member.Topics[:kept]
			answer.Members[member.ID] = member.Owned[:kept]
		}
		table, err := strategy.Tabulate(g)
		if err != nil {
			t.Fatalf("Tabulate() = %v, want no error", err)
		}

		measure := func(assignor strategy.Assignor) strategy.PolicyMetrics {
			metrics, err := table.MeasureFor(context.Background(), assignor, &answer)
			if err != nil {
				t.Fatalf("MeasureFor() = %v, want no error", err)
			}
			return metrics.Policy
		}
		if got, want := measure(a), measure(embedding{Assignor: a}); got != want {
			t.Errorf("in bulk: %+v, want %+v", got, want)
		}
		if got := measure(embedding{a, true}); got.Violations == 0 {
			t.Errorf("with narrower constraints: %+v, want violations", got)
		}
	})
}
