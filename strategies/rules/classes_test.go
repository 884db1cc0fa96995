package rules_test

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// A rule that reads the partition's number is evaluated for every partition, so
// it shows whether a shared evaluation has joined partitions that differ.
func TestValuesBetweenThresholdsShareOnlyEqualResults(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := tiered(1, []int32{1}, []int32{20})
		values := rapid.SliceOfN(rapid.SampledFrom([]float64{0, 1, 1.5, 2, 2.5, 3, 4, 5, 6}), 20, 20)
		g.Topics[0].Weights = values.Draw(t, "weights")
		g.Topics[0].Signals = map[string][]float64{"rate": values.Draw(t, "rates"), "x": values.Draw(t, "x")}
		part := rapid.SampledFrom([]string{
			"partition.rate > 2", "partition.rate >= 2.5", "partition.rate != 4", "3 < partition.rate",
			"1 < partition.rate < 5", "partition.weight < partition.rate < 5", "5 > partition.rate > 1",
			"partition.rate * 2 == 3", "partition.rate in [1, 6]", "partition.weight <= 3", "partition.signals.x == 2",
			"(partition.lag ?? 3) > 2", "sum([partition.signals.x]) > 4", "(let p = partition; p.rate > 4)",
			`partition.signals[lower("X")] > 3`, `number(partition.signals, "x", 0) > 4`, "partition.rate > -1 + 4",
		})
		rule := "(" + part.Draw(t, "left") + ") == (" + part.Draw(t, "right") + ")"
		table, err := strategy.Tabulate(g)
		if err != nil {
			t.Fatalf("Tabulate() = %v, want no error", err)
		}

		got, err := mustNewRapid(t, rules.Config{Eligible: rule}).Constraints(t.Context(), table)
		if err != nil {
			t.Fatalf("Constraints() = %v, want no error", err)
		}

		each := mustNewRapid(t, rules.Config{Eligible: rule + " && partition.number >= 0"})
		want, err := each.Constraints(t.Context(), table)
		for i := range table.Len() {
			if err != nil || got.Eligible(0, i) != want.Eligible(0, i) {
				t.Fatalf("partition %d is eligible: %v (%v), want the opposite", i, got.Eligible(0, i), err)
			}
		}
	})
}
