package signals_test

import (
	"log/slog"
	"reflect"
	"slices"
	"strconv"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/internal/host/signals"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

var measured = []string{"size", strategy.SignalLag, strategy.SignalRate, strategy.SignalActive}

// drawPartlyMeasured returns a group with one topic, as a leader presents it.
// The partitions from known on have no measurement.
func drawPartlyMeasured(t *rapid.T) (g *strategy.Group, known int) {
	values := rapid.SliceOfN(rapid.SampledFrom([]float64{0, 1, 9}), 1, 6).Draw(t, "values")
	count := len(values) + rapid.IntRange(1, len(values)).Draw(t, "unmeasured")
	g = &strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: int32(count)}}}
	owners := rapid.SliceOfN(rapid.IntRange(-1, 2), count, count).Draw(t, "owners")
	for m := range 3 {
		owned := strategy.TopicPartitions{Topic: "t"}
		for partition, owner := range owners {
			if owner == m {
				owned.Partitions = append(owned.Partitions, int32(partition))
			}
		}
		g.Members = append(g.Members, strategy.Member{
			ID: strconv.Itoa(m), Topics: []string{"t"}, Owned: []strategy.TopicPartitions{owned},
		})
	}

	store := signals.New(time.Minute)
	store.Narrow(signals.Scope{OfPartitions: measured, Topics: g.Topics})
	for _, name := range measured {
		for partition, value := range values {
			store.PutPartition(0, name, strategy.TopicPartition{Topic: "t", Partition: int32(partition)}, value)
		}
	}
	store.Apply(0, g)
	return g, len(values)
}

func newRules(t *rapid.T, config rules.Config) *rules.Assignor {
	config.Name = "test"
	config.Logger = slog.New(slog.DiscardHandler)
	policy, err := rules.New(config)
	if err != nil {
		t.Fatalf("New(%+v) = %v, want no error", config, err)
	}
	return policy
}

func ownersBy(t *rapid.T, a strategy.Assignor, g *strategy.Group) (*strategy.Table, []int32) {
	table, err := strategy.Tabulate(g)
	if err != nil {
		t.Fatalf("Tabulate() = %v, want no error", err)
	}
	answer, err := a.Assign(t.Context(), g)
	if err != nil {
		t.Fatalf("Assign() = %v, want no error", err)
	}
	return table, table.Owners(&answer)
}

// withEstimate returns g with another value in place of the means.
func withEstimate(g *strategy.Group, known int, value float64) *strategy.Group {
	g = g.Clone()
	for _, name := range measured {
		list := g.Topics[0].Signals[name]
		copy(list[known:], slices.Repeat([]float64{value}, len(list)))
	}
	return g
}

func TestNoEstimateAffectsAConstraintOrAClass(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		isLarge := rapid.SampledFrom([]string{
			"partition.signals.size > 2", "(partition.signals.size ?? 0) > 2",
			`number(partition.signals, "size", 5) > 2`,
			`"size" in partition.signals && partition.signals.size > 2`, `any(["size"], partition.signals[#] > 2)`,
			"partition.lag > 2", "(partition.lag ?? 0) > 2", "partition.rate > 2", "partition.active",
		}).Draw(t, "condition")
		eligible := newRules(t, rules.Config{Eligible: `member.id == "0" || !(` + isLarge + ")"})
		together := newRules(t, rules.Config{Together: "(" + isLarge + ") ? -1 : partition.number"})
		inGo := strategy.ConstraintsFunc(func(table *strategy.Table) strategy.Constraints {
			sizes := table.Group.Topics[0].Signals["size"]
			isEligible := func(m, i int) bool { return m == 0 || sizes != nil && sizes[i] <= 2 }
			return strategy.Constraints{Eligible: isEligible}
		})
		bySize := sticky.ClassFunc(func(topic *strategy.Topic) []float64 { return topic.Signals["size"] })
		g, known := drawPartlyMeasured(t)
		low, high := withEstimate(g, known, 0), withEstimate(g, known, 9)

		for name, a := range map[string]strategy.Assignor{
			"eligible":       eligible,
			"together":       together,
			"spread":         newRules(t, rules.Config{Spread: isLarge}),
			"within rules":   sticky.Assignor{Within: eligible},
			"within, in Go":  sticky.Assignor{Within: inGo},
			"classes, in Go": sticky.Assignor{Spread: bySize},
		} {
			_, got := ownersBy(t, a, high)
			if _, want := ownersBy(t, a, low); !slices.Equal(got, want) {
				t.Errorf("%s: got the owners %v with a high estimate, want %v as with a low one", name, got, want)
			}
		}
		last := g.Topics[0].Partitions - 1
		got, want := together.Unit(high, &high.Topics[0], last), together.Unit(low, &low.Topics[0], last)
		if got != want {
			t.Errorf("Unit() = %q with a high estimate, want %q as with a low one", got, want)
		}
	})
}

// A measured partition may have the same value as the mean.
func TestOnlyUnmeasuredPartitionsWaitForAConstraintsSignal(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g, known := drawPartlyMeasured(t)

		table, owners := ownersBy(t, newRules(t, rules.Config{Eligible: "partition.signals.size < 100"}), g)

		if slices.Contains(owners[:known], strategy.NoOwner) || !slices.Equal(owners[known:], table.Keepers()[known:]) {
			t.Errorf("got the owners %v after %v, want one for each of the first %d partitions, and no other change",
				owners, table.Keepers(), known)
		}
	})
}

func TestWeightsKeepTheEstimate(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g, _ := drawPartlyMeasured(t)
		table, _ := strategy.Tabulate(g) // Balance fails for an invalid group
		policy := newRules(t, rules.Config{Eligible: "(partition.lag ?? 0) >= 0", Weight: "partition.lag + 1"})

		balance, err := policy.Balance(t.Context(), table)

		var want []float64
		for _, lag := range g.Topics[0].Signals[strategy.SignalLag] {
			want = append(want, lag+1)
		}
		if err != nil || !reflect.DeepEqual(balance.Weights, want) {
			t.Errorf("Balance() = %v, %v, want the weights %v", balance.Weights, err, want)
		}
	})
}
