package assignors

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A member joins while the leader measures signals for the old membership. The
// leader cancels that measurement, and measures again for the new assignment.
func TestNoDryRunDelaysAnAssignment(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		assignor := newSpy("mood")
		callsForOneMember := func() int { return len(assignor.inputsWith(1)) }

		// After the first assignment and two dry runs, one measurement hangs.
		var hung atomic.Bool
		measuring := make(chan struct{})
		measure := func(ctx context.Context, members []strategy.Member) (map[string]float64, error) {
			if len(members) == 1 && callsForOneMember() > 2 && hung.CompareAndSwap(false, true) {
				close(measuring)
				<-ctx.Done()
			}
			return sameForAll(members, 1), nil
		}

		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		cfg := signalConfig(cluster, assignor, consumer.Signal{Name: "mood", Members: measure})
		cfg.Signals.HoldDown = time.Hour
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		<-measuring
		before := callsForOneMember()

		b := start(t, "b", cfg, nil)
		a.WaitOwned(1)
		b.WaitOwned(1)

		if got := callsForOneMember() - before; got > 0 {
			t.Errorf("the old membership had %d more dry runs, want 0", got)
		}
	})
}

// A hangingSpy blocks in Assign until release is closed.
type hangingSpy struct {
	*spy
	release       chan struct{}
	onlyInDryRuns bool
	hungCalls     atomic.Int64
}

func (h *hangingSpy) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	// A new member has no generation until its first assignment.
	if !h.onlyInDryRuns || g.Members[0].Generation >= 0 {
		h.hungCalls.Add(1)
		<-h.release
	}
	return h.spy.Assign(ctx, g)
}

func TestDryRunsStopAfterOneHangs(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		assignor := &hangingSpy{spy: newSpy("mood"), release: make(chan struct{}), onlyInDryRuns: true}
		defer close(assignor.release)
		var measurements atomic.Int64
		cfg := signalConfig(cluster, assignor, countedSignal("mood", &measurements, 1, 2))
		cfg.Signals.HoldDown = time.Hour
		cfg.AssignTimeout = 50 * time.Millisecond

		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		embeddedtest.Eventually(t, "more than ten measurements", func() bool { return measurements.Load() > 10 })

		if got := assignor.hungCalls.Load(); got != 1 {
			t.Errorf("the leader started %d dry runs, want 1", got)
		}
		a.Closes()
	})
}

// The first assignor always hangs, so its fallback computes the assignment.
func TestDryRunsStopIfTheFirstOfAChainHangs(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		first := &hangingSpy{spy: newSpy("mood"), release: make(chan struct{})}
		defer close(first.release)
		chain := strategy.Fallback(first, strategy.Cooperative(sticky.Assignor{}))
		chain.Timeout = 20 * time.Millisecond
		var measurements atomic.Int64
		cfg := signalConfig(cluster, chain, countedSignal("mood", &measurements, 1, 2))
		cfg.Signals.HoldDown = time.Hour

		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		embeddedtest.Eventually(t, "more than ten measurements", func() bool { return measurements.Load() > 10 })

		if got := first.hungCalls.Load(); got != 2 {
			t.Errorf("Assign was called %d times, want 2: for the assignment and for one dry run", got)
		}
		a.Closes()
	})
}

// A signal that goes missing must not trigger a rebalance.
func TestNoDryRunWhileASignalIsLost(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var failing atomic.Bool
		mood := ordersSignal("mood", func(context.Context) ([]float64, error) {
			if failing.Load() {
				return nil, errors.New("no luck")
			}
			return []float64{1, 2}, nil
		})

		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		assignor := newSpy("mood", "count")
		var measurements atomic.Int64
		cfg := signalConfig(cluster, assignor, mood, countedSignal("count", &measurements, 1, 2))
		cfg.Signals.MaxAge = 300 * time.Millisecond
		cfg.Signals.HoldDown = time.Hour
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		embeddedtest.Eventually(t, "more than three measurements", func() bool { return measurements.Load() > 3 })

		failing.Store(true)
		a.Sees("the signal's failure", func(e consumer.Event) bool {
			trouble, ok := e.(consumer.SignalTrouble)
			return ok && trouble.Err != nil
		})

		// Twenty measurements take twice MaxAge, so the good values expire.
		until := measurements.Load() + 20
		for measurements.Load() < until {
			if assignor.signal("mood") == nil {
				t.Fatal("a dry run lacked a signal that the last assignment used, want no such dry run")
			}
			time.Sleep(5 * time.Millisecond)
		}
	})
}
