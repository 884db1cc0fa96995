package lifecycle

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// hangAt returns a handler that blocks at one offset until its context ends.
func hangAt(offset int64) consumer.Handler {
	return func(ctx context.Context, m *consumer.Message) error {
		if m.Offset == offset {
			<-ctx.Done()
			return ctx.Err()
		}
		return nil
	}
}

// A handler hangs until Run's context is cancelled. Its record must not be
// committed.
func TestNothingIsCommittedPastAnUnprocessedRecord(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), hangAt(4))
		a.WaitRecords(4)

		a.Cancel()

		expectResult(a, nil)
		apitest.ExpectResumption(t, cluster, 6, "orders-0@4")
	})
}

func TestLeaveWhenStuckEndsRun(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.StuckAfter = 50 * time.Millisecond
		cfg.RevokeTimeout = 50 * time.Millisecond
		cfg.LeaveWhenStuck = true

		err := start(t, "a", cfg, hangAt(2)).Result()

		if stuck, ok := errors.AsType[*consumer.StuckError](err); !ok || stuck.Offset != 2 {
			t.Errorf("Run = %v, want a StuckError at offset 2", err)
		}
		apitest.ExpectResumption(t, cluster, 3, "orders-0@2")
	})
}

func TestShutdownAbandonsAHandlerThatIgnoresItsContext(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, oneRecord)
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.CloseTimeout = 100 * time.Millisecond
		entered, release := make(chan struct{}), make(chan struct{})
		defer close(release)
		a := start(t, "a", cfg, func(context.Context, *consumer.Message) error {
			close(entered)
			<-release
			return nil
		})
		<-entered

		a.Cancel()

		expectResult(a, consumer.ErrUnclean)
	})
}

// The handler of a revoked partition ignores its context and does not return.
func TestPartitionIsLostIfItsHandlerOutlastsRevokeTimeout(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RevokeTimeout = 50 * time.Millisecond
		cfg.RebalanceTimeout = 10 * time.Second
		var a *member
		cfg.Callbacks = callbacks.Funcs{OnLost: func(ctx context.Context, _ *callbacks.Loss) error {
			if err := a.Commit(ctx, apitest.OffsetAt(3)); !errors.Is(err, consumer.ErrNotOwned) {
				t.Errorf("Commit in OnLost = %v, want ErrNotOwned", err)
			}
			return nil
		}}
		a = newMember(t, "a", cfg)

		entered, release := make(chan *consumer.Message, 10), make(chan struct{})
		var released atomic.Bool
		a.StartHandler(func(_ context.Context, m *consumer.Message) error {
			if m.Partition == 0 && m.Offset == 2 && !released.Load() {
				entered <- m
				<-release
			}
			return nil
		})
		stuck := <-entered
		a.WaitRecords(5 + 2)

		// This rebalance moves no partition, so the stuck handler does not
		// matter yet. The consumer protocol has no Rejoin.
		if err := a.Rejoin("test"); err != nil && !apitest.BrokerAssigns(t) {
			t.Errorf("Rejoin = %v, want nil", err)
		}

		// If member a keeps the stuck partition, a drain moves it.
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		b.WaitOwned(1)
		if b.Owned()[0].Partitions[0] == 1 {
			if err := a.Drain(t.Context()); err != nil {
				t.Fatal(err)
			}
		}

		a.Wait("the loss", func() bool { return slices.Contains(a.Log, "lost(undrained) orders-0") })
		expectNotReady(a, "orders-0")
		if err := stuck.Commit(t.Context()); !errors.Is(err, consumer.ErrNotOwned) {
			t.Errorf("Commit of the stuck message = %v, want ErrNotOwned", err)
		}
		b.Wait("the stuck record", func() bool { return slices.Contains(b.Records, "orders-0@2") })

		released.Store(true)
		close(release)
		a.Sees("the handler's return", apitest.IsEvent[consumer.HandlerReturned])
		expectReady(a)
	})
}
