package consumer_test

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

// A goldCPU is a member signal. It is 1 for all members until raised is set, and
// then 3 for the gold member.
type goldCPU struct{ raised atomic.Bool }

func (c *goldCPU) configure(cfg *consumer.Config) {
	measure := func(ctx context.Context, members []strategy.Member) (map[string]float64, error) {
		if c.raised.Load() {
			return cpuByTier(ctx, members)
		}
		cpus := map[string]float64{}
		for _, m := range members {
			cpus[m.ID] = 1
		}
		return cpus, nil
	}
	cfg.Signals = consumer.Signals{
		Measure: []consumer.Signal{{Name: "cpu", Members: measure}}, Interval: time.Second, HoldDown: time.Second,
	}
}

// An outage makes an assignor fail while down is set.
type outage struct {
	strategy.Assignor
	down *atomic.Bool
}

func (o outage) Unwrap() strategy.Assignor { return o.Assignor }

func (o outage) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if o.down.Load() {
		return strategy.Assignment{}, errors.New("the assignor is down")
	}
	return o.Assignor.Assign(ctx, g)
}

// An assignor fails in one rebalance, and recovers with the fallback's result.
// Signals must start rebalances again.
func TestSignalsAfterARecoveryThatMovesNothing(t *testing.T) {
	tune.Slow(t)
	for name, fails := range map[string]bool{"control": false, "after a failure": true} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			var cpu goldCPU
			var down atomic.Bool
			g := startRuled(t, true, func(cfg *consumer.Config) {
				cpu.configure(cfg)
				cfg.Assignors[0] = outage{cfg.Assignors[0], &down}
			})
			g.edit(cpuRules, 0, 1)
			g.wantAfter(applyTime, 6, 0)

			down.Store(fails)
			if err := g.members[0].Rejoin("any cause"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
			down.Store(false)
			g.wantAfter(2*time.Minute, 6, 0)
			g.wantPolicy(0, cpuRules, cpuRules, "") // the leader says that the policy works again

			cpu.raised.Store(true)
			g.wantAfter(10*time.Minute, 9, 2)
		})
	}
}

// Rules fail in one rebalance, and their correction keeps the assignment. Signals
// must start rebalances again.
func TestSignalsAfterACorrectionThatMovesNothing(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var cpu goldCPU
		g := startRuled(t, true, cpu.configure)
		cpu.raised.Store(true)
		time.Sleep(time.Minute)
		// These rules pass their dry run, and divide by zero once the signal has fallen.
		g.edit("name: p\ncapacity: 'member.labels.tier == \"gold\" ? 2 / (member.signals.cpu - 1) : 1'\n", 0, 1)
		time.Sleep(applyTime)
		cpu.raised.Store(false)
		time.Sleep(applyTime)
		if err := g.members[0].Rejoin("any cause"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(applyTime)
		if g.logged("assignor failed") == 0 {
			t.Fatalf("want the rules to fail; the log is:\n%s", &g.log)
		}
		g.edit(cpuRules, 0, 1)
		g.wantAfter(2*time.Minute, 6, 0)
		g.wantPolicy(0, cpuRules, cpuRules, "")

		cpu.raised.Store(true)
		g.wantAfter(10*time.Minute, 9, 2)
	})
}
