package assignors

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// The values expire during each slow revocation, and the source is too slow for
// the assignment. So every rebalance lacks the signal, which then returns.
func TestReturningSignalRestartsSpreadOnlyOnce(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
		slow := ordersSignal("mood", func(context.Context) ([]float64, error) {
			time.Sleep(3 * time.Second)
			return []float64{1, 0, 1, 0}, nil // without the signal, each member gets one whole class
		})
		mood := sticky.ClassFunc(func(topic *strategy.Topic) []float64 { return topic.Signals["mood"] })
		cfg := signalConfig(cluster, strategy.WithSignals(sticky.Assignor{Spread: mood}, "mood"), slow)
		cfg.Signals.Interval = 30 * time.Second
		cfg.Signals.Timeout = time.Second
		cfg.Signals.MaxAge = 10 * time.Second
		cfg.RebalanceTimeout = time.Minute
		var revocations atomic.Int32
		cfg.Callbacks = callbacks.Funcs{OnRevoke: func(context.Context, *callbacks.Revocation) error {
			revocations.Add(1)
			time.Sleep(15 * time.Second)
			return nil
		}}
		start(t, "a", cfg, nil).WaitOwned(4)
		time.Sleep(time.Minute)

		start(t, "b", cfg, nil)
		time.Sleep(5 * time.Minute)

		if got := revocations.Load(); got != 3 {
			t.Errorf("got %d revocations, want one for the join, and one in each member for the signal's return", got)
		}
	})
}
