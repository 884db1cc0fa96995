package rebalances

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// keepProducing produces to partitions 0 to n-1 until stop is called. The stop
// function returns the number of records per partition.
func keepProducing(t *testing.T, cluster *embedded.Cluster, n int32) (stop func() int) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var producing sync.WaitGroup
	sent := 0
	producing.Go(func() {
		for ctx.Err() == nil {
			produceToEach(t, cluster, n, 1)
			sent++
			time.Sleep(10 * time.Millisecond)
		}
	})

	stop = func() int {
		cancel()
		producing.Wait()
		return sent
	}
	t.Cleanup(func() { stop() })
	return stop
}

// While records arrive, partitions move to a joining member and away from a
// closing member.
func TestMovedPartitionsAreHandledOnceAndInOrder(t *testing.T) {
	settings := map[string]func(*consumer.Config){
		"hand-over on":  func(*consumer.Config) {},
		"hand-over off": func(c *consumer.Config) { c.HandOver.Off = true },
		"manual commits": func(c *consumer.Config) {
			c.Commits = consumer.CommitManual
			c.Callbacks = callbacks.Funcs{OnRevoke: commitPositions}
		},
	}

	for name, set := range settings {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.HeartbeatInterval = time.Second // longer than HandOver.After
			set(&cfg)
			a := start(t, "a", cfg, nil)
			a.WaitOwned(4)
			stop := keepProducing(t, cluster, 4)
			a.WaitRecords(20)

			b := start(t, "b", cfg, nil)
			b.WaitOwned(2)
			b.WaitRecords(20)

			a.Closes()
			b.WaitOwned(4)
			b.WaitRecords(len(b.Handled()) + 20)

			perPartition := stop()
			apitest.OnceEach(t, perPartition*4, a, b)
			apitest.InOrder(t, a.Handled())
			apitest.InOrder(t, b.Handled())
			expectNoLoss(a, b)
		})
	}
}

// A closing member keeps processing until the rebalance in which other members
// take over its partitions.
func TestCloseHandsOver(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.HandOver.After = 300 * time.Millisecond
		a := start(t, "a", cfg, nil)
		a.WaitOwned(4)
		b := start(t, "b", cfg, nil)
		b.WaitOwned(2)
		c := start(t, "c", cfg, nil)
		c.WaitOwned(1)

		closed := make(chan error, 1)
		go func() { closed <- a.Close() }()
		b.Sees("the rebalance that member a triggers", func(e consumer.Event) bool {
			r, ok := e.(consumer.RebalanceEnded)
			return ok && len(r.Added) == 0 && r.Generation > 3
		})
		embeddedtest.Produce(t, cluster, "orders", 0, 1)

		if err := <-closed; err != nil {
			t.Errorf("Close = %v, want nil", err)
		}
		b.WaitOwned(2)
		c.WaitOwned(2)
		apitest.OnceEach(t, 1, a, b, c)
	})
}

func TestCloseRevokesIfAPeerBlocksTheHandOver(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.CloseTimeout = 600 * time.Millisecond
		a := start(t, "a", cfg, nil)
		a.WaitOwned(4)

		slow := cfg
		slow.HeartbeatInterval = 20 * time.Second // so that member b does not notice the rebalance
		b := start(t, "b", slow, nil)
		b.WaitOwned(2)
		a.WaitOwned(2)

		a.Closes()

		if got := a.Noted(); !strings.HasPrefix(got[len(got)-1], "revoke") {
			t.Errorf("callbacks = %q, want a revocation last", got)
		}
	})
}

func TestSlowOnRevokeDelaysOnlyItsOwnPartitions(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6})
		cfg := config(cluster.Addrs(), "g", "orders")
		a := start(t, "a", cfg, nil)
		a.WaitOwned(6)

		release := make(chan struct{})
		slow := cfg
		slow.Callbacks = callbacks.Funcs{OnRevoke: func(context.Context, *callbacks.Revocation) error {
			<-release
			return nil
		}}
		b := start(t, "b", slow, nil)
		b.WaitOwned(3)

		// Member c gets one partition from a at once, and one from b later.
		c := start(t, "c", cfg, nil)
		c.WaitOwned(1)
		expectCallbacks(c, 1)

		close(release)
		c.WaitOwned(2)
	})
}
