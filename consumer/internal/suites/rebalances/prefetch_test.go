package rebalances

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// observeFetches counts the Fetch requests that name a rack.
func observeFetches(t *testing.T, cluster *embedded.Cluster, rack string) *kfake.FaultHandle {
	t.Helper()
	return embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
		Keys: []kmsg.Key{kmsg.Fetch}, Observe: true, Count: -1,
		When: func(r kmsg.Request) bool { return r.(*kmsg.FetchRequest).Rack == rack },
	})
}

// A partition moves to a member that has prefetched it. The old owner may have
// processed many of those records, and the application may set another start
// offset.
func TestPrefetchDoesNotChangeTheStartOffset(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{50}})
		cfg := config(cluster.Addrs(), "g", "orders")
		release := make(chan struct{})
		a := start(t, "a", cfg, func(ctx context.Context, m *consumer.Message) error {
			if m.Offset < 25 {
				return nil
			}
			select {
			case <-release:
			case <-ctx.Done():
			}
			return ctx.Err()
		})
		a.WaitRecords(50)

		// Member a handles the other half while member b prefetches it.
		time.AfterFunc(200*time.Millisecond, func() { close(release) })
		b := start(t, "b", cfg, nil)
		b.WaitOwned(1)
		apitest.OnceEach(t, 100, a, b)

		// In another group, member d prefetches from 50 but starts at 10.
		other := cfg
		other.Group = "h"
		c := start(t, "c", other, nil)
		c.Polls("the commits of offset 50", func() bool {
			partitions := c.Stats().Partitions
			return len(partitions) == 2 && partitions[0].Committed == 50 && partitions[1].Committed == 50
		})
		other.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			for p := range callbacks.Each(a.Added) {
				a.SetStart(p, apitest.FromOffset(10))
			}
			return nil
		}}
		d := start(t, "d", other, nil)
		d.WaitOwned(1)
		d.WaitRecords(40)

		if got := d.Handled()[0]; !strings.HasSuffix(got, "@10") {
			t.Errorf("d's first record = %s, want offset 10", got)
		}
	})
}

// The next owner prefetches from a deleted offset, which the current owner has
// long passed. Even with OutOfRangeLatest, no record may be skipped.
func TestPrefetchOutOfRangeSkipsNoRecord(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{50}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.OutOfRange = consumer.OutOfRangeLatest
		cfg.Commits = consumer.CommitManual
		cfg.Callbacks = callbacks.Funcs{OnRevoke: commitPositions}

		// In both partitions, member a commits offset 10 and blocks at 30.
		blocked, release := make(chan struct{}, 2), make(chan struct{})
		a := start(t, "a", cfg, func(ctx context.Context, m *consumer.Message) error {
			switch m.Offset {
			case 9:
				if err := m.Commit(ctx); err != nil {
					return err
				}
			case 30:
				blocked <- struct{}{}
				select {
				case <-release:
				case <-ctx.Done():
				}
			}
			return ctx.Err()
		})
		<-blocked
		<-blocked

		if err := embeddedtest.Admin(t, cluster).DeleteRecords("orders", map[int32]int64{0: 20, 1: 20}); err != nil {
			t.Fatal(err)
		}
		b := start(t, "b", cfg, nil)
		b.Sees("an offset that is out of range", apitest.IsEvent[consumer.OffsetOutOfRange])

		// Once the rebalance has begun, a stops after its current record.
		a.Polls("the rebalance", func() bool { return a.Stats().State != "stable" })
		close(release)

		b.WaitOwned(1)
		apitest.OnceEach(t, 100, a, b)
	})
}

// A member prefetches a partition that is about to move to it. The member then
// drains, which cancels the move.
func TestDrainStopsPrefetching(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.HandOver.After = time.Hour
		a := start(t, "a", cfg, nil)
		a.WaitRecords(10)

		cfg.Sarama = embeddedtest.NewConfig()
		cfg.Sarama.RackID = "of b" // identifies b's requests
		cfg.Sarama.Consumer.MaxWaitTime = 10 * time.Millisecond
		prefetches := observeFetches(t, cluster, "of b")
		b := start(t, "b", cfg, nil)
		b.Polls("a prefetch", func() bool { return prefetches.Hits() > 0 })

		// The drain begins, and waits for the rebalance that member c triggers.
		if err := b.Drain(apitest.Cancelled()); !errors.Is(err, context.Canceled) {
			t.Fatalf("Drain with a cancelled context = %v, want context.Canceled", err)
		}
		start(t, "c", config(cluster.Addrs(), "g", "orders"), nil).WaitOwned(1)
		if err := b.Drain(t.Context()); err != nil {
			t.Fatalf("Drain = %v, want nil", err)
		}

		b.Polls("prefetching to stop", func() bool {
			before := prefetches.Hits()
			time.Sleep(200 * time.Millisecond)
			return prefetches.Hits() == before
		})
		expectCallbacks(b, 0)
	})
}
