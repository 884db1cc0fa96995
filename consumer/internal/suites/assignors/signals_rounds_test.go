package assignors

import (
	"context"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// Signal values change constantly, and each change would move a partition. All
// rounds of a rebalance use the same values, so the second round is the last.
func TestRoundsOfARebalanceSeeTheSameSignals(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var calls atomic.Int64
		mood := ordersSignal("mood", func(context.Context) ([]float64, error) {
			n := calls.Add(1)
			values := make([]float64, 6)
			for p := range values {
				values[p] = float64((int64(p)*7+n*13)%17+1) + float64(n)/1e6 // no two measurements are alike
			}
			return values, nil
		})

		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6})
		assignor := newSpy("mood", strategy.SignalUptime)
		cfg := signalConfig(cluster, assignor, mood)
		cfg.Signals.Interval = time.Millisecond
		a := start(t, "a", cfg, nil)
		a.WaitOwned(6)

		b := start(t, "b", cfg, nil)
		embeddedtest.Eventually(t, "each member owns three partitions", func() bool {
			return strategy.Count(a.Owned()) == 3 && strategy.Count(b.Owned()) == 3
		})

		rounds := assignor.inputsWith(2)
		if len(rounds) != 2 {
			t.Fatalf("the rebalance took %d rounds, want 2", len(rounds))
		}
		first, second := rounds[0].Topics[0].Signals, rounds[1].Topics[0].Signals
		if first["mood"] == nil || !reflect.DeepEqual(first, second) {
			t.Errorf("the rounds saw %v and %v, want the same values of mood", first, second)
		}
		for i, m := range rounds[0].Members {
			if later := rounds[1].Members[i].Uptime; m.Uptime == 0 || m.Uptime != later {
				t.Errorf("Uptime of %s = %v and then %v, want the same, above 0", m.ID, m.Uptime, later)
			}
		}

		// The next rebalance gets new values.
		before := calls.Load()
		_ = a.Rejoin("to start another rebalance")
		embeddedtest.Eventually(t, "the assignor sees other values", func() bool {
			return calls.Load() > before && !reflect.DeepEqual(assignor.lastInput().Topics[0].Signals, second)
		})
	})
}

// A measurement hangs during a rebalance. The leader uses the earlier values
// instead of waiting.
func TestAssignmentUsesEarlierSignalValues(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var calls atomic.Int64
		mood := ordersSignal("mood", func(ctx context.Context) ([]float64, error) {
			if calls.Add(1) > 1 {
				<-ctx.Done()
			}
			return []float64{1, 2}, nil
		})

		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		assignor := newSpy("mood")
		cfg := onDemand(signalConfig(cluster, assignor, mood))
		cfg.Signals.Timeout = time.Hour
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)

		waitRebalances := func(n int) {
			t.Helper()
			a.Wait("the end of a rebalance", func() bool { return a.Count() == 2 && len(a.RebalancesEnded()) == n })
		}
		for i := range 2 {
			waitRebalances(i + 1)
			synctest.Wait() // let the previous measurement finish, so that the rebalance can start a new one

			_ = a.SetCapacity(int32(i + 2)) // Rejoin would ask for new values
		}
		waitRebalances(3)

		if got := assignor.signal("mood"); !slices.Equal(got, []float64{1, 2}) {
			t.Errorf("the assignor saw %v, want [1 2]", got)
		}
		embeddedtest.Eventually(t, "a rebalance starts a second measurement", func() bool { return calls.Load() == 2 })
	})
}
