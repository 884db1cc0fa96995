package rebalances

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// putOut makes the coordinator treat a member as unknown.
func putOut(cluster *embedded.Cluster, m *member) {
	id := m.Stats().Member
	embeddedtest.Inject(m.T, cluster.Fake(), kfake.Fault{
		Keys: apitest.Heartbeats, Err: kerr.UnknownMemberID,
		When: func(r kmsg.Request) bool {
			if beat, ok := r.(*kmsg.ConsumerGroupHeartbeatRequest); ok {
				return beat.MemberID == id
			}
			return r.(*kmsg.HeartbeatRequest).MemberID == id
		},
	})
}

// The member is removed from its group during an OnRevoke that is slow to
// notice its cancelled context.
func TestOneCallbackAtATime(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RebalanceTimeout = 5 * time.Second // the group waits this long for the old member id
		var running atomic.Int32
		begins := func() (ends func()) {
			if running.Add(1) > 1 {
				t.Error("two callbacks run at once")
			}
			return func() { running.Add(-1) }
		}
		var once sync.Once
		revoking := make(chan struct{})
		cfg.Callbacks = callbacks.Funcs{
			OnRevoke: func(ctx context.Context, _ *callbacks.Revocation) error {
				defer begins()()
				once.Do(func() {
					close(revoking)
					<-ctx.Done()
					time.Sleep(100 * time.Millisecond) // time for another callback to overlap by mistake
				})
				return nil
			},
			OnLost: func(context.Context, *callbacks.Loss) error {
				defer begins()()
				return nil
			},
		}
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		<-revoking
		putOut(cluster, a)
		a.Wait("the loss of the other partition", func() bool { return len(a.Log) > 2 && a.Log[2][:4] == "lost" })
	})
}

// Shutdown finishes in time even if OnRevoke ignores its context and never
// returns.
func TestCallbackIsGivenUp(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.CloseTimeout = 500 * time.Millisecond
		release := make(chan struct{})
		defer close(release)
		cfg.Callbacks = callbacks.Funcs{OnRevoke: func(context.Context, *callbacks.Revocation) error {
			<-release
			return nil
		}}
		a := start(t, "a", cfg, nil)
		a.WaitOwned(1)
		a.Stop()
		a.Sees("the callback that blocks", func(e consumer.Event) bool {
			c, ok := e.(consumer.CallbackReturned)
			return ok && c.Callback == "revoke" && errors.Is(c.Err, callbacks.ErrTimeout)
		})
		_ = a.Result()
	})
}

// The member is removed from its group, and its handler is slow to return.
func TestLossWaitsForHandlers(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
		cfg := config(cluster.Addrs(), "g", "orders")
		var working atomic.Bool
		cfg.Callbacks = callbacks.Funcs{OnLost: func(context.Context, *callbacks.Loss) error {
			if working.Load() {
				t.Error("OnLost is called while a handler works")
			}
			return nil
		}}
		entered := make(chan struct{}, 10)
		a := start(t, "a", cfg, func(ctx context.Context, _ *consumer.Message) error {
			working.Store(true)
			defer working.Store(false)
			entered <- struct{}{}
			<-ctx.Done()
			time.Sleep(20 * time.Millisecond) // time for OnLost to run too early
			return ctx.Err()
		})
		<-entered
		putOut(cluster, a)
		a.Wait("the loss", func() bool { return len(a.Log) > 1 && a.Log[1] == "lost(expired) orders-0" })
	})
}

var oneRecord = embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}}

// A handler can tell from its context why it was cancelled.
func TestHandlerContextCauses(t *testing.T) {
	for name, test := range map[string]struct {
		cancel func(*member, *kfake.Cluster)
		want   error
	}{
		"lost": {func(_ *member, c *kfake.Cluster) {
			embeddedtest.Inject(t, c, kfake.Fault{Keys: apitest.Heartbeats, Err: kerr.UnknownMemberID})
		}, partition.ErrLost},
		"revoked": {func(m *member, _ *kfake.Cluster) { m.Stop() }, partition.ErrUndrained},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, oneRecord)
			entered := make(chan struct{}, 2)
			causes := make(chan error, 2)
			a := start(t, "a", config(cluster.Addrs(), "g", "orders"),
				func(ctx context.Context, _ *consumer.Message) error {
					entered <- struct{}{}
					<-ctx.Done()
					causes <- context.Cause(ctx)
					return ctx.Err()
				})
			<-entered
			test.cancel(a, cluster.Fake())
			if cause := <-causes; !errors.Is(cause, test.want) {
				t.Errorf("the cause is %v", cause)
			}
		})
	}
}

func TestCloseTimeoutCancelsAReadersHandler(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cfg := apitest.ReaderConfig(startCluster(t, oneRecord).Addrs(), consumer.Range{Topic: "orders"})
		cfg.CloseTimeout = time.Second
		r, err := consumer.NewReader(cfg)
		if err != nil {
			t.Fatal(err)
		}
		var cause error
		err = r.Run(t.Context(), func(ctx context.Context, _ *consumer.Message) error {
			r.Stop()
			<-ctx.Done()
			cause = context.Cause(ctx)
			return cause
		})
		if err != nil || !errors.Is(cause, shutdown.ErrTimeout) {
			t.Errorf("Run returned %v, and the cause is %v", err, cause)
		}
	})
}

func TestReadyNamesAPendingCommit(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, oneRecord)
		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.RequestTimedOut, Count: -1,
		})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.StalledAfter, cfg.CloseTimeout = time.Second, time.Second
		a := start(t, "a", cfg, nil)
		a.Polls("a pending commit", func() bool { return errors.Is(a.Ready(), commit.ErrPending) })
	})
}
