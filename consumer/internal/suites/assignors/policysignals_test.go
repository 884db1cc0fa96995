package assignors

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

const cpuRules = "name: p\ncapacity: member.signals.cpu ?? 1\n"

// cpuByTier measures 3 for a gold member, and 1 for a plain one.
func cpuByTier(_ context.Context, members []strategy.Member) (map[string]float64, error) {
	cpus := map[string]float64{}
	for _, m := range members {
		cpus[m.ID] = map[string]float64{"gold": 3, "plain": 1}[m.Labels["tier"]]
	}
	return cpus, nil
}

// A goldCPU is a member signal. It is 1 for all members until raised is set,
// and then 3 for the gold member.
type goldCPU struct{ raised atomic.Bool }

func (c *goldCPU) measure(ctx context.Context, members []strategy.Member) (map[string]float64, error) {
	if c.raised.Load() {
		return cpuByTier(ctx, members)
	}
	return sameForAll(members, 1), nil
}

func (c *goldCPU) configure(cfg *consumer.Config) {
	cfg.Signals = consumer.Signals{
		Measure: []consumer.Signal{{Name: "cpu", Members: c.measure}}, Interval: time.Second, HoldDown: time.Second,
	}
}

func TestDryRunMeasuresASignalThatAnEditAdds(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startPolicyGroup(t, func(cfg *consumer.Config) {
			cfg.Signals.Measure = []consumer.Signal{{Name: "cpu", Members: cpuByTier}}
		})

		g.edit(cpuRules, gold, plain)

		g.wantAfter(applyTime, outcome{goldShare: 9, rounds: 2})
		g.wantAfter(10*time.Minute, outcome{goldShare: 9})
	})
}

// The members started without rules that use load, so none measures its load.
func TestEditThatNeedsLoadReportsAsksForARestart(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startPolicyGroup(t, nil)

		g.edit("name: p\nbalance: load\n", gold, plain)

		g.wantAfter(time.Minute, outcome{goldShare: 6})
		if advice := "restart the members"; g.log.Count(advice) == 0 {
			t.Errorf("the log lacks the advice, want %q in:\n%s", advice, &g.log)
		}
	})
}

func TestSignalsApplyBesideARejectedEdit(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var cpu goldCPU
		g := startPolicyGroup(t, cpu.configure)
		g.edit(cpuRules, gold, plain)
		g.wantAfter(applyTime, outcome{goldShare: 6})

		// Only the accepted rules name the signal, not the rejected ones.
		g.edit(typoRules, gold, plain)
		g.wantAfter(time.Minute, outcome{goldShare: 6})

		cpu.raised.Store(true)
		g.wantAfter(10*time.Minute, outcome{goldShare: 9, rounds: 2})
	})
}

// An unreliableAssignor fails while down is set.
type unreliableAssignor struct {
	strategy.Assignor
	down *atomic.Bool
}

func (u unreliableAssignor) Unwrap() strategy.Assignor { return u.Assignor }

func (u unreliableAssignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if u.down.Load() {
		return strategy.Assignment{}, errors.New("the assignor is down")
	}
	return u.Assignor.Assign(ctx, g)
}

// An assignor fails in one rebalance, and recovers with the fallback's result.
// Signals must start rebalances again.
func TestSignalsApplyAfterARecoveryThatMovesNothing(t *testing.T) {
	tune.Slow(t)
	for name, fails := range map[string]bool{"control": false, "after a failure": true} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			var cpu goldCPU
			var down atomic.Bool
			g := startPolicyGroup(t, func(cfg *consumer.Config) {
				cpu.configure(cfg)
				cfg.Assignors[0] = unreliableAssignor{Assignor: cfg.Assignors[0], down: &down}
			})
			g.edit(cpuRules, gold, plain)
			g.wantAfter(applyTime, outcome{goldShare: 6})

			down.Store(fails)
			if err := g.members[gold].Rejoin("any cause"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)

			// The leader reports that the policy works again.
			down.Store(false)
			g.wantAfter(2*time.Minute, outcome{goldShare: 6})
			g.wantPolicy(gold, policy{loaded: cpuRules, decided: cpuRules})

			cpu.raised.Store(true)
			g.wantAfter(10*time.Minute, outcome{goldShare: 9, rounds: 2})
		})
	}
}

// Rules fail in one rebalance, and their correction keeps the assignment.
// Signals must start rebalances again.
func TestSignalsApplyAfterACorrectionThatMovesNothing(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var cpu goldCPU
		g := startPolicyGroup(t, cpu.configure)
		cpu.raised.Store(true)
		time.Sleep(time.Minute)

		// These rules pass their dry run, and divide by zero once the signal
		// has fallen.
		const fragile = "name: p\ncapacity: 'member.labels.tier == \"gold\" ? 2 / (member.signals.cpu - 1) : 1'\n"
		g.edit(fragile, gold, plain)
		time.Sleep(applyTime)
		cpu.raised.Store(false)
		time.Sleep(applyTime)

		if err := g.members[gold].Rejoin("any cause"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(applyTime)
		if g.log.Count("assignor failed") == 0 {
			t.Fatalf("the log has no failure of the assignor, want one in:\n%s", &g.log)
		}

		g.edit(cpuRules, gold, plain)
		g.wantAfter(2*time.Minute, outcome{goldShare: 6})
		g.wantPolicy(gold, policy{loaded: cpuRules, decided: cpuRules})

		cpu.raised.Store(true)
		g.wantAfter(10*time.Minute, outcome{goldShare: 9, rounds: 2})
	})
}
