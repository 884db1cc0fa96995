package assignors

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// splitWarnings is a log that counts the warnings of split units.
type splitWarnings struct{ atomic.Int32 }

func (w *splitWarnings) Write(line []byte) (int, error) {
	if strings.Contains(string(line), diagnose.SplitMessage) {
		w.Add(1)
	}
	return len(line), nil
}

func TestLeaderWarnsOnceOfSplitUnits(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var warnings splitWarnings
		oneUnit := strategy.ConstraintsFunc(func(*strategy.Table) strategy.Constraints {
			return strategy.Constraints{Together: func(int) string { return "all" }}
		})
		cluster := startCluster(t,
			embedded.Topic{Name: "orders", Partitions: 1}, embedded.Topic{Name: "payments", Partitions: 1})

		for i, topic := range []string{"orders", "payments", "payments"} {
			cfg := config(cluster.Addrs(), "g", topic)
			cfg.Assignors = []strategy.Assignor{sticky.Assignor{Within: oneUnit}}
			cfg.Logger = slog.New(slog.NewTextHandler(&warnings, nil))
			start(t, string(rune('a'+i)), cfg, nil).Sees("a rebalance", func(e consumer.Event) bool {
				_, ok := e.(consumer.RebalanceEnded)
				return ok
			})
		}

		if got := warnings.Load(); got != 1 {
			t.Errorf("the members logged %d warnings of split units, want 1", got)
		}
	})
}
