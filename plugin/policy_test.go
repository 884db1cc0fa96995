//go:build unix

package plugin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func init() { faulty["constrained"] = func() { Serve(constrained{}) } }

// constrained allows only the last member to own anything.
type constrained struct {
	sticky.Assignor
	fail func() // if set, Assign calls it and fails
}

func (constrained) Inputs() []string { return []string{"member.labels.tier"} }

func (constrained) Constraints(_ context.Context, t *strategy.Table) (strategy.Constraints, error) {
	return strategy.Constraints{Eligible: func(m, _ int) bool { return m == len(t.Group.Members)-1 }}, nil
}

func (c constrained) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if c.fail == nil {
		return sticky.Assignor{Within: c}.Assign(ctx, g)
	}
	c.fail()
	return strategy.Assignment{}, errors.New("the cause")
}

// followUp returns a group whose last member expects a partition, and in which
// nobody owns any.
func followUp() *strategy.Group {
	g := testGroups()[0]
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
	failures := map[string]func(*fakeProcess){
		"error": func(*fakeProcess) {},
		"crash": func(p *fakeProcess) { p.exit("exit status 4") },
		"hang":  (*fakeProcess).hang,
	}

	for name, fail := range failures {
		for _, restarts := range []bool{true, false} {
			t.Run(fmt.Sprint(name, " restarts=", restarts), func(t *testing.T) {
				tune.Bubble(t, func(t *testing.T) {
					// The plugin's lock entry is silent on constraints.
					assignor := newFixture(t).plugin(t, Config{}, "sticky")
					useFakes(t, assignor, func(p *fakeProcess) strategy.Assignor {
						if !restarts && assignor.Stats().Starts > 0 {
							return hangsAtStart(p)
						}
						return constrained{fail: func() { fail(p) }}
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
		marked.supervisor.image.described.policy.constraints = true
		useFakes(t, marked, exitsAtStart)
		checkFallback(t, marked, testGroups()[0], 0, 0)

		plain := newFixture(t).plugin(t, Config{}, "sticky")
		system := useFakes(t, plain, exitsAtStart)
		table, _ := strategy.Tabulate(followUp())
		c, err := plain.Constraints(t.Context(), table)
		if !c.IsZero() || err != nil || len(system.all()) > 0 {
			t.Errorf("Constraints = %v, %v after %d starts, want no constraints, error or start",
				c, err, len(system.all()))
		}
		checkFallback(t, plain, testGroups()[0], 3, 3)
	})
}

func TestConstraintsFailAfterClose(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		assignor := newFixture(t).plugin(t, Config{}, "sticky")
		useFakes(t, assignor, serving(constrained{}))
		startPlugin(t, assignor)
		table, err := strategy.Tabulate(followUp())
		if err != nil {
			t.Fatal(err)
		}

		_ = assignor.Close()
		_, err = assignor.Constraints(t.Context(), table)

		if !errors.Is(err, ErrClosed) {
			t.Errorf("Constraints after Close = %v, want ErrClosed", err)
		}
	})
}

func TestBalanceNamesHostLabel(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		assignor := newFixture(t).plugin(t, Config{}, "sticky")
		useFakes(t, assignor, func(*fakeProcess) strategy.Assignor { return sticky.Assignor{Host: "pod"} })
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

func TestDescribeReportsConstraints(t *testing.T) {
	sometimes := strategy.ConstraintsFunc(func(t *strategy.Table) (c strategy.Constraints) {
		if t.Len() > 1000 {
			c.Limit = func(int) int { return 1000 }
		}
		return c
	})

	for want, list := range map[bool][]strategy.Assignor{
		false: {sticky.Assignor{}, measuring{}, strategy.Cooperative(strategy.Fallback(sticky.Assignor{}))},
		true:  {constrained{}, strategy.Fallback(constrained{}), sticky.Assignor{Within: sometimes}},
	} {
		for _, a := range list {
			r, err := newService(a, func() {}).Describe(t.Context(), nil)
			if err != nil || r.GetConstraints() != want {
				t.Errorf("Describe of %#v has Constraints = %t, %v, want %t", a, r.GetConstraints(), err, want)
			}
		}
	}
}

func TestPolicyOfLockedPlugin(t *testing.T) {
	dir := folder(t)
	cfg := testConfig(t, dir)
	entry, err := Describe(t.Context(), cfg, executable(t, dir, "constrained"))
	if err != nil {
		t.Fatal(err)
	}
	lock := &Lock{Plugins: []Locked{entry}}
	relock(t, cfg, lock)

	// Older hosts reject a lock file with new keys.
	var keys struct{ Plugins []map[string]any }
	data, _ := lock.encode()
	err = yaml.Load(data, &keys)
	if err != nil || len(keys.Plugins[0]) != 6 {
		t.Errorf("yaml.Load = %v, want an entry with 6 keys in\n%s", err, data)
	}

	catalog, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer catalog.Close()
	assignor, err := catalog.Load("constrained")
	if err != nil {
		t.Fatal(err)
	}

	table, _ := strategy.Tabulate(followUp())
	answer, _ := constrained{}.Assign(t.Context(), table.Group)
	m, err := table.MeasureFor(t.Context(), assignor, &answer)

	if p := m.Policy; err != nil || !p.Constrained || !p.Known || p.Regret != 0 {
		t.Errorf("MeasureFor has Policy = %+v, %v, want known constraints and no regret", p, err)
	}
	if m.Regret == 0 {
		t.Error("Regret without the constraints = 0, want more")
	}
	if got := strategy.InputsOf(assignor); !slices.Equal(got, constrained{}.Inputs()) {
		t.Errorf("InputsOf = %q, want %q", got, constrained{}.Inputs())
	}
}

// editable is an assignor whose policy can change.
type editable struct{ sticky.Assignor }

func (editable) PolicyVersion() (string, time.Time, error) { return "1", time.Time{}, nil }

func TestPluginWarnsThatEditsStartNoRebalance(t *testing.T) {
	var log strings.Builder
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))

	for _, a := range []strategy.Assignor{sticky.Assignor{}, editable{}} {
		if _, err := newService(a, func() {}).Describe(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
	}

	if got := strings.Count(log.String(), "strategy.Versioned"); got != 1 {
		t.Errorf("warnings = %d, want 1:\n%s", got, &log)
	}
}
