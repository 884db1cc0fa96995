package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

func TestReadyOnlyBetweenJoinAndShutdown(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		m := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
		if err := m.Ready(); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("Ready before Run = %v, want ErrNotRunning", err)
		}

		joining, release := apitest.Hold(cluster.Fake(), apitest.KeyFor(t, kmsg.JoinGroup))
		m.StartHandler(nil)
		<-joining
		expectNotReady(m, "has not joined the group yet")

		close(release)
		m.WaitOwned(1)
		m.BecomesReady()

		m.Closes()
		if err := m.Ready(); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("Ready after Run = %v, want ErrNotRunning", err)
		}
	})
}

func TestReadyReportsThatTheMemberWasFenced(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.InstanceID = "one"
		m := start(t, "a", cfg, nil)
		m.WaitOwned(1)
		m.BecomesReady()

		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{Keys: apitest.Heartbeats, Err: kerr.FencedInstanceID})

		expectResult(m, consumer.ErrFenced)
		if err := m.Ready(); !errors.Is(err, consumer.ErrFenced) || !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("Ready = %v, want both ErrFenced and ErrNotRunning", err)
		}
	})
}

func TestNotReadyUntilARemovedMemberRejoins(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RebalanceTimeout = time.Second // the group waits this long for the old member id
		m := start(t, "a", cfg, nil)
		m.WaitOwned(1)
		m.BecomesReady()

		joining, release := apitest.Hold(cluster.Fake(), kmsg.JoinGroup)
		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{Keys: apitest.Heartbeats, Err: kerr.UnknownMemberID})
		m.Wait("the loss", func() bool { return len(m.Log) > 1 && m.Log[1] == "lost(expired) orders-0" })
		<-joining
		expectNotReady(m, "removed from the group")

		close(release)
		m.WaitOwned(1)
		m.BecomesReady()
	})
}

// A slow handler delays shutdown.
func TestNotReadyDuringShutdown(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, oneRecord)
		entered, release := make(chan struct{}), make(chan struct{})
		m := start(t, "a", config(cluster.Addrs(), "g", "orders"), func(context.Context, *consumer.Message) error {
			close(entered)
			<-release
			return nil
		})
		<-entered

		m.Stop()
		m.Polls("shutdown to begin", func() bool { return m.Ready() != nil })
		expectNotReady(m, "shutting down")

		close(release)
		m.Closes()
	})
}

func TestNotReadyWhileSubscribedToADeletedTopic(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t,
			embedded.Topic{Name: "orders", Partitions: 1},
			embedded.Topic{Name: "gone", Partitions: 1})
		m := start(t, "a", config(cluster.Addrs(), "g", "orders", "gone"), nil)
		m.WaitOwned(2)

		// A fetch or a metadata refresh may notice the deletion first.
		apitest.DeleteTopic(t, cluster, "gone")
		m.Sees("the deletion", func(e consumer.Event) bool {
			r, ok := e.(consumer.ReadTrouble)
			return apitest.IsEvent[consumer.TopicMissing](e) || ok && r.Partition.Topic == "gone" && r.Err != nil
		})
		m.WaitOwned(1)
		expectNotReady(m, "topic gone does not exist")

		if err := m.Subscribe([]string{"orders"}, consumer.Pattern{}); err != nil {
			t.Fatal(err)
		}
		m.BecomesReady()
	})
}

// An obstacle keeps a consumer or reader from making progress, until it is
// removed.
type obstacle struct {
	t       *testing.T
	cluster *embedded.Cluster
	topic   string           // the topic to read
	handle  consumer.Handler // the handler to run
	remove  func()
	removed atomic.Bool
}

// newObstacle starts a cluster with three records. Nothing is obstructed yet.
func newObstacle(t *testing.T) *obstacle {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{3}})
	return &obstacle{t: t, cluster: cluster, topic: "orders", handle: acceptRecord, remove: func() {}}
}

// fail returns err until the obstacle is removed.
func (o *obstacle) fail(err error) error {
	if o.removed.Load() {
		return nil
	}
	return err
}

// refuse makes one kind of request fail until the obstacle is removed.
func (o *obstacle) refuse(key kmsg.Key, err *kerr.Error) {
	fault := embeddedtest.Inject(o.t, o.cluster.Fake(), kfake.Fault{Keys: []kmsg.Key{key}, Err: err, Count: -1})
	o.remove = fault.Remove
}

// expectUnreadyUntilRemoved waits until the ready function's error contains
// each of the reasons. It then removes the obstacle, and waits until the
// function returns nil.
func (o *obstacle) expectUnreadyUntilRemoved(ready func() error, reasons ...string) {
	o.t.Helper()
	defer func() {
		if o.t.Failed() {
			o.t.Log("Ready =", ready())
		}
	}()

	for _, reason := range reasons {
		embeddedtest.Eventually(o.t, reason, func() bool { return strings.Contains(fmt.Sprint(ready()), reason) })
	}

	o.removed.Store(true)
	o.remove()
	embeddedtest.Eventually(o.t, "Ready returns nil", func() bool { return ready() == nil })
}

// obstacles lists what can obstruct both a member and a reader.
var obstacles = map[string]struct {
	place   func(*obstacle)
	reasons []string
}{
	"missing topic": {
		place: func(o *obstacle) {
			o.topic = "later"
			o.remove = func() {
				if err := o.cluster.Create(o.t.Context(), embedded.Topic{Name: "later", Partitions: 1}); err != nil {
					o.t.Error(err)
				}
			}
		},
		reasons: []string{"topic later does not exist"},
	},
	"record keeps failing": {
		place: func(o *obstacle) {
			o.handle = func(context.Context, *consumer.Message) error { return o.fail(errors.New("database down")) }
		},
		reasons: []string{"orders-0 at offset 0: error (see the log)"},
	},
	"handler hangs": {
		place: func(o *obstacle) {
			release := make(chan struct{})
			o.handle = blockUntil(release)
			o.remove = func() { close(release) }
		},
		reasons: []string{"handler of orders-0"},
	},
	"commits are refused": {
		place:   func(o *obstacle) { o.refuse(kmsg.OffsetCommit, kerr.TopicAuthorizationFailed) },
		reasons: []string{"committing orders-0", "not authorized"},
	},
	"commits get no response": {
		place: func(o *obstacle) {
			_, release := apitest.Hold(o.cluster.Fake(), kmsg.OffsetCommit)
			o.remove = func() { close(release) }
		},
		reasons: []string{"commit has had no response"},
	},
	"start is unknown": {
		place:   func(o *obstacle) { o.refuse(kmsg.ListOffsets, kerr.OffsetNotAvailable) },
		reasons: []string{"orders-0"},
	},
	"no leader": {
		place:   func(o *obstacle) { o.refuse(kmsg.Fetch, kerr.LeaderNotAvailable) },
		reasons: []string{"orders-0 cannot be read"},
	},
}

func TestNotReadyWithoutProgress(t *testing.T) {
	policy := consumer.FailurePolicy{Retries: -1, Backoff: time.Millisecond, MaxBackoff: 10 * time.Millisecond}
	const stuckAfter, stalledAfter = 100 * time.Millisecond, time.Second

	for name, test := range obstacles {
		embeddedtest.RunVirtual(t, name+", member", func(t *testing.T) {
			o := newObstacle(t)
			test.place(o)
			cfg := config(o.cluster.Addrs(), "g", o.topic)
			cfg.Failure = policy
			cfg.StuckAfter = stuckAfter
			cfg.StalledAfter = stalledAfter

			m := start(t, "a", cfg, o.handle)

			o.expectUnreadyUntilRemoved(m.Ready, test.reasons...)
		})

		embeddedtest.RunVirtual(t, name+", reader", func(t *testing.T) {
			o := newObstacle(t)
			test.place(o)
			cfg := apitest.ReaderConfig(o.cluster.Addrs(), consumer.Range{Topic: o.topic})
			cfg.Group = "g"
			cfg.WaitMissing = true
			cfg.CommitInterval = 20 * time.Millisecond
			cfg.Failure = policy
			cfg.StuckAfter = stuckAfter
			cfg.StalledAfter = stalledAfter

			reader, err := consumer.NewReader(cfg)
			if err != nil {
				t.Fatal(err)
			}
			if err := reader.Ready(); !errors.Is(err, consumer.ErrNotRunning) {
				t.Fatalf("Ready before Run = %v, want ErrNotRunning", err)
			}

			go func() { _ = reader.Run(t.Context(), o.handle) }() // Close returns the same error
			o.expectUnreadyUntilRemoved(reader.Ready, test.reasons...)

			if err := reader.Close(); err != nil {
				t.Errorf("Close = %v, want nil", err)
			}
			if err := reader.Ready(); !errors.Is(err, consumer.ErrNotRunning) {
				t.Errorf("Ready after Run = %v, want ErrNotRunning", err)
			}
		})
	}
}

func TestNotReadyWhileOnAssignFails(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		o := newObstacle(t)
		cfg := config(o.cluster.Addrs(), "g", "orders")
		cfg.RetryAssign = true
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
			return o.fail(errors.New("no state"))
		}}

		m := start(t, "a", cfg, nil)

		o.expectUnreadyUntilRemoved(m.Ready, "OnAssign failed and is retried")
	})
}

func TestNotReadyWhileACallbackHangs(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		o := newObstacle(t)
		release := make(chan struct{})
		o.remove = func() { close(release) }
		cfg := config(o.cluster.Addrs(), "g", "orders")
		cfg.StuckAfter = 100 * time.Millisecond
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
			<-release
			return nil
		}}

		m := start(t, "a", cfg, nil)

		o.expectUnreadyUntilRemoved(m.Ready, "OnAssign of orders-0 has not returned")
	})
}

func TestReaderIsNotReadyBeforeItReads(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		o := newObstacle(t)
		release := make(chan struct{})
		reader, err := consumer.NewReader(consumer.ReaderConfig{
			Brokers:      o.cluster.Addrs(),
			Group:        "g",
			Ranges:       []consumer.Range{{Topic: "orders"}},
			Sarama:       embeddedtest.ConfigFor(o.cluster.Addrs()),
			Logger:       slog.New(slog.DiscardHandler),
			StuckAfter:   100 * time.Millisecond,
			StalledAfter: time.Second,
			OnCaughtUp:   func(strategy.TopicPartition) { <-release },
		})
		if err != nil {
			t.Fatal(err)
		}

		// First, the reader cannot fetch its committed offsets.
		o.refuse(kmsg.OffsetFetch, kerr.CoordinatorLoadInProgress)
		go func() { _ = reader.Run(t.Context(), o.handle) }() // Close returns the same error
		defer reader.Close()
		embeddedtest.Eventually(t, "Ready names the start offset", func() bool {
			return strings.Contains(fmt.Sprint(reader.Ready()), "start offset of orders-0")
		})
		o.remove()

		// Then OnCaughtUp hangs.
		o.remove = func() { close(release) }
		o.expectUnreadyUntilRemoved(reader.Ready, "callback for orders-0 has not returned")
	})
}

func TestNotReadyInAnEndlessRebalance(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		o := newObstacle(t)
		cfg := config(o.cluster.Addrs(), "g", "orders")
		cfg.RebalanceTimeout = time.Second
		m := start(t, "a", cfg, nil)
		m.WaitRecords(3)

		o.refuse(kmsg.JoinGroup, kerr.RebalanceInProgress)
		embeddedtest.Inject(t, o.cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.RebalanceInProgress,
		})

		o.expectUnreadyUntilRemoved(m.Ready, "rebalance has not ended")
	})
}
