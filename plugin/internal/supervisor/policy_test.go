//go:build unix

package supervisor

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// followUp returns a group whose last member expects a partition, and in which
// nobody owns any.
func followUp() *strategy.Group {
	g := SelfTestGroups()[0]
	g.Members = g.Members[:2]
	g.Members[1].Expecting = []strategy.TopicPartitions{{Topic: "orders", Partitions: []int32{0}}}
	return g
}

func checkFallback(t *testing.T, a strategy.Assignor, g *strategy.Group, first, last int) {
	t.Helper()
	f := strategy.Fallback(a, sticky.Assignor{})
	f.Logger = slog.New(slog.DiscardHandler)
	got, err := f.Assign(t.Context(), g)
	if err != nil || got.Count("a") != first || got.Count("b") != last {
		t.Errorf("generation %d: got %v, %v, want %d and %d partitions", g.Generation, got.Members, err, first, last)
	}
}

func TestConstraintsSurviveAssign(t *testing.T) {
	failures := map[string]func(*plugintest.FakeProcess){
		"error": func(*plugintest.FakeProcess) {},
		"crash": func(p *plugintest.FakeProcess) { p.Exit("exit status 4") },
		"hang":  (*plugintest.FakeProcess).Hang,
	}

	for name, fail := range failures {
		for _, restarts := range []bool{true, false} {
			t.Run(fmt.Sprint(name, " restarts=", restarts), func(t *testing.T) {
				tune.Bubble(t, func(t *testing.T) {
					// The plugin's lock entry is silent on constraints.
					assignor := newFixture(t).plugin(t, Config{}, "sticky")
					useFakes(t, assignor, func(p *plugintest.FakeProcess) strategy.Assignor {
						if !restarts && assignor.Stats().Starts > 0 {
							return plugintest.HangsAtStart(p)
						}
						return plugintest.Constrained{Fail: func() { fail(p) }}
					})

					checkFallback(t, strategy.Cooperative(assignor), followUp(), 0, 9)

					for generation := int32(2); restarts && generation < 12; generation++ {
						g := followUp()
						g.Generation = generation
						checkFallback(t, assignor, g, 0, 9)
					}
				})
			})
		}
	}
}

func TestConstraintsOfPluginThatNeverStarts(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		marked := newFixture(t).plugin(t, Config{}, "sticky")
		marked.Supervisor.image.described.policy.constraints = true
		useFakes(t, marked, plugintest.ExitsAtStart)
		checkFallback(t, marked, SelfTestGroups()[0], 0, 0)

		plain := newFixture(t).plugin(t, Config{}, "sticky")
		system := useFakes(t, plain, plugintest.ExitsAtStart)
		table, _ := strategy.Tabulate(followUp())
		c, err := plain.Constraints(t.Context(), table)
		if !c.IsZero() || err != nil || len(system.All()) > 0 {
			t.Errorf("Constraints = %v, %v after %d starts, want no constraints, error or start",
				c, err, len(system.All()))
		}
		checkFallback(t, plain, SelfTestGroups()[0], 3, 3)
	})
}

func TestConstraintsFailAfterClose(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		assignor := newFixture(t).plugin(t, Config{}, "sticky")
		useFakes(t, assignor, plugintest.Serving(plugintest.Constrained{}))
		startPlugin(t, assignor)
		table, err := strategy.Tabulate(followUp())
		if err != nil {
			t.Fatal(err)
		}

		_ = assignor.Close()
		_, err = assignor.Constraints(t.Context(), table)

		if !errors.Is(err, pluginerr.ErrClosed) {
			t.Errorf("Constraints after Close = %v, want ErrClosed", err)
		}
	})
}

func TestBalanceListsClasses(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		firstApart := sticky.ClassFunc(func(topic *strategy.Topic) []float64 {
			return append([]float64{1}, make([]float64, topic.Partitions-1)...)
		})
		served := sticky.Assignor{Wire: "sticky", Spread: firstApart}
		assignor := newFixture(t).plugin(t, Config{}, "sticky")
		useFakes(t, assignor, func(*plugintest.FakeProcess) strategy.Assignor { return served })
		table, err := strategy.Tabulate(followUp())
		if err != nil {
			t.Fatal(err)
		}
		_, err = assignor.Assign(t.Context(), table.Group)
		if err != nil {
			t.Fatal(err)
		}

		got, err := assignor.Balance(t.Context(), table)

		want, _ := served.Balance(t.Context(), table)
		if err != nil || got.Of != strategy.BalancesClasses || !slices.Equal(got.Classes, want.Classes) {
			t.Errorf("Balance = %+v, %v, want %+v", got, err, want)
		}
	})
}

func TestBalanceNamesHostLabel(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		assignor := newFixture(t).plugin(t, Config{}, "sticky")
		useFakes(t, assignor, func(*plugintest.FakeProcess) strategy.Assignor { return sticky.Assignor{Host: "pod"} })
		table, err := strategy.Tabulate(followUp())
		if err != nil {
			t.Fatal(err)
		}

		// The plugin's balance is unknown until it has started.
		_, err = assignor.Assign(t.Context(), table.Group)
		if err != nil {
			t.Fatal(err)
		}
		got, err := assignor.Balance(t.Context(), table)
		if err != nil || got.Host != "pod" {
			t.Errorf("Balance = %+v, %v, want the Host pod", got, err)
		}
	})
}
