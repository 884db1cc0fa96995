package rebalances

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// The member is removed from its group, and its handler is slow to return.
func TestOnLostWaitsForHandlers(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, oneRecord)
		var handling atomic.Bool
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Callbacks = callbacks.Funcs{OnLost: func(context.Context, *callbacks.Loss) error {
			if handling.Load() {
				t.Error("OnLost runs during a handler, want it after the handler has returned")
			}
			return nil
		}}

		entered := make(chan struct{}, 10)
		a := start(t, "a", cfg, func(ctx context.Context, _ *consumer.Message) error {
			handling.Store(true)
			defer handling.Store(false)
			entered <- struct{}{}
			<-ctx.Done()
			time.Sleep(20 * time.Millisecond) // time for OnLost to run too early
			return ctx.Err()
		})
		<-entered

		removeFromGroup(cluster, a)

		a.Wait("the loss", func() bool { return len(a.Log) > 1 && a.Log[1] == "lost(expired) orders-0" })
	})
}

func TestHandlerContextSaysWhyItWasCancelled(t *testing.T) {
	tests := map[string]struct {
		interrupt func(*member, *kfake.Cluster)
		want      error
	}{
		"lost": {
			interrupt: func(m *member, c *kfake.Cluster) {
				embeddedtest.Inject(m.T, c, kfake.Fault{Keys: apitest.Heartbeats, Err: kerr.UnknownMemberID})
			},
			want: partition.ErrLost,
		},
		"revoked": {
			interrupt: func(m *member, _ *kfake.Cluster) { m.Stop() },
			want:      partition.ErrUndrained,
		},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, oneRecord)
			cfg := config(cluster.Addrs(), "g", "orders")
			entered := make(chan struct{}, 2)
			causes := make(chan error, 2)
			a := start(t, "a", cfg, func(ctx context.Context, _ *consumer.Message) error {
				entered <- struct{}{}
				<-ctx.Done()
				causes <- context.Cause(ctx)
				return ctx.Err()
			})
			<-entered

			test.interrupt(a, cluster.Fake())

			if cause := <-causes; !errors.Is(cause, test.want) {
				t.Errorf("context.Cause = %v, want %v", cause, test.want)
			}
		})
	}
}

func TestCloseTimeoutCancelsAReadersHandler(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cfg := apitest.ReaderConfig(startCluster(t, oneRecord).Addrs(), consumer.Range{Topic: "orders"})
		cfg.CloseTimeout = time.Second
		reader, err := consumer.NewReader(cfg)
		if err != nil {
			t.Fatal(err)
		}

		var cause error
		err = reader.Run(t.Context(), func(ctx context.Context, _ *consumer.Message) error {
			reader.Stop()
			<-ctx.Done()
			cause = context.Cause(ctx)
			return cause
		})

		if err != nil {
			t.Errorf("Run = %v, want nil", err)
		}
		if !errors.Is(cause, shutdown.ErrTimeout) {
			t.Errorf("context.Cause = %v, want %v", cause, shutdown.ErrTimeout)
		}
	})
}

// The next owner repeats the record of a cancelled handler, so the application
// must be able to see that this happened.
func TestHandlerCancelledByRevokeTimeoutIsReported(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RevokeTimeout = 50 * time.Millisecond
		cfg.RebalanceTimeout = 10 * time.Second
		entered := make(chan struct{}, 1)
		a := start(t, "a", cfg, func(ctx context.Context, m *consumer.Message) error {
			if m.Offset < 2 {
				return nil
			}
			entered <- struct{}{}
			<-ctx.Done()
			return ctx.Err()
		})
		<-entered

		a.Closes()

		if got := a.Noted(); len(got) != 2 || got[1] != "revoke orders-0" {
			t.Errorf("callbacks = %q, want an assignment and the revocation of orders-0", got)
		}
		a.Sees("the cancellation at offset 2", func(e consumer.Event) bool {
			c, ok := e.(consumer.HandlerCancelled)
			return ok && c.Partition == at(0) && c.Offset == 2 && c.After >= cfg.RevokeTimeout
		})
		apitest.ExpectResumption(t, cluster, 3, "orders-0@2")
	})
}

func TestRevocationDuringABatchSkipsAndRepeatsNoRecord(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{10}})
		a := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
		entered, release := make(chan struct{}, 10), make(chan struct{})
		handle := func(_ context.Context, batch *consumer.Batch) error {
			entered <- struct{}{}
			<-release
			for _, m := range batch.Messages {
				a.NoteRecord(m.Topic, m.Partition, m.Offset)
			}
			return nil
		}

		// Both partitions have a batch in flight.
		result := make(chan error, 1)
		go func() { result <- a.RunBatches(context.WithoutCancel(t.Context()), handle) }()
		<-entered
		<-entered

		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		b.Sees("a rebalance", apitest.IsEvent[consumer.RebalanceEnded])
		close(release)
		b.WaitOwned(1)

		produceToEach(t, cluster, 2, 5)
		apitest.OnceEach(t, 30, a, b)
		if err := a.Close(); err != nil {
			t.Errorf("Close = %v, want nil", err)
		}
		<-result
	})
}
