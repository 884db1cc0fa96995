package consumer_test

import (
	"context"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// Close must not wait for the callback that calls it, even if a wrapper runs
// the callback on another goroutine.
func TestCloseInComposedCallback(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		cfg := config(cluster.Addrs(), "g", "orders")
		var m *member
		cfg.Callbacks = callbacks.Chain(callbacks.Timeout(&callbacks.PartitionState[int]{
			Load: func(context.Context, *callbacks.Assignment, strategy.TopicPartition) (int, error) {
				takesAtMost(t, time.Second, "Close", func() { _ = m.Close() })
				return 0, nil
			},
		}, 0))
		m = newMember(t, "a", cfg)
		m.run(nil)
		if m.Result() != nil {
			t.Errorf("Run returned %v", m.Result())
		}
	})
}
