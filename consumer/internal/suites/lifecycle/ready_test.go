package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// blocking returns a handler that blocks until release is closed or its context
// ends.
func blocking(release <-chan struct{}) consumer.Handler {
	return func(ctx context.Context, _ *consumer.Message) error {
		select {
		case <-release:
		case <-ctx.Done():
		}
		return ctx.Err()
	}
}

// notReady checks that Ready fails with the given reason.
func notReady(m *member, why string) {
	m.T.Helper()
	if err := m.Ready(); err == nil || !strings.Contains(err.Error(), why) {
		m.T.Errorf("ready: %v; want %q", err, why)
	}
}

func TestReadyOnlyWhileItRuns(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		m := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
		if err := m.Ready(); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("before Run: %v", err)
		}
		entered, release := apitest.Hold(cluster.Fake(), apitest.KeyFor(t, kmsg.JoinGroup))
		m.StartHandler(nil)
		<-entered
		notReady(m, "has not joined the group yet")
		close(release)
		m.WaitOwned(1)
		m.BecomesReady()
		m.Closes()
		if err := m.Ready(); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("after Run: %v", err)
		}
	})
}

func TestReadyFenced(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.InstanceID = "one"
		m := start(t, "a", cfg, nil)
		m.WaitOwned(1)
		m.BecomesReady()
		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{Keys: apitest.Heartbeats, Err: kerr.FencedInstanceID})
		if err := m.Result(); !errors.Is(err, consumer.ErrFenced) {
			t.Errorf("Run returned %v", err)
		}
		if err := m.Ready(); !errors.Is(err, consumer.ErrFenced) || !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("ready: %v", err)
		}
	})
}

// A member that was removed from its group is not ready until it rejoins.
func TestReadyExpired(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RebalanceTimeout = time.Second // the group waits this long for the old member id
		m := start(t, "a", cfg, nil)
		m.WaitOwned(1)
		m.BecomesReady()
		entered, release := apitest.Hold(cluster.Fake(), kmsg.JoinGroup)
		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{Keys: apitest.Heartbeats, Err: kerr.UnknownMemberID})
		m.Wait("the loss", func() bool { return len(m.Log) > 1 && m.Log[1] == "lost(expired) orders-0" })
		<-entered
		notReady(m, "removed from the group")
		close(release)
		m.WaitOwned(1)
		m.BecomesReady()
	})
}

// A slow handler delays shutdown.
func TestReadyWhileClosing(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
		entered, release := make(chan struct{}), make(chan struct{})
		m := start(t, "a", config(cluster.Addrs(), "g", "orders"), func(context.Context, *consumer.Message) error {
			close(entered)
			<-release
			return nil
		})
		<-entered
		m.Stop()
		m.Polls("to be ending", func() bool { return m.Ready() != nil })
		notReady(m, "shutting down")
		close(release)
		m.Closes()
	})
}

// A member is not ready while it subscribes to a deleted topic.
func TestReadyAfterADeletion(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1}, embedded.Topic{Name: "gone", Partitions: 1})
		m := start(t, "a", config(cluster.Addrs(), "g", "orders", "gone"), nil)
		m.WaitOwned(2)
		apitest.DeleteTopic(t, cluster, "gone")
		m.Sees("the trouble", func(e consumer.Event) bool { // A fetch or a metadata refresh may notice the deletion first.
			r, ok := e.(consumer.ReadTrouble)
			_, missing := e.(consumer.TopicMissing)
			return missing || ok && r.Partition.Topic == "gone" && r.Err != nil
		})
		m.WaitOwned(1)
		notReady(m, "topic gone does not exist")
		if err := m.Subscribe([]string{"orders"}, consumer.Pattern{}); err != nil {
			t.Fatal(err)
		}
		m.BecomesReady()
	})
}

// An obstacle keeps a consumer or reader from making progress, until it is removed.
type obstacle struct {
	t       *testing.T
	cluster *embedded.Cluster
	removed atomic.Bool
	remove  func()
	topic   string
	handle  consumer.Handler
}

func (o *obstacle) fail(err error) error {
	if o.removed.Load() {
		return nil
	}
	return err
}

func (o *obstacle) refuse(key kmsg.Key, err *kerr.Error) {
	o.remove = embeddedtest.Inject(o.t, o.cluster.Fake(), kfake.Fault{
		Keys: []kmsg.Key{key}, Err: err, Count: -1,
	}).Remove
}

// overcome waits until the ready function's error contains each of the words.
// It then removes the obstacle, and waits until the function returns nil.
func (o *obstacle) overcome(t *testing.T, ready func() error, words ...string) {
	t.Helper()
	defer func() {
		if t.Failed() {
			t.Log("ready:", ready())
		}
	}()
	for _, word := range words {
		embeddedtest.Eventually(t, word, func() bool { return strings.Contains(fmt.Sprint(ready()), word) })
	}
	o.removed.Store(true)
	o.remove()
	embeddedtest.Eventually(t, "being ready", func() bool { return ready() == nil })
}

func newObstacle(t *testing.T) *obstacle {
	return &obstacle{t: t,
		cluster: startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{3}}), topic: "orders",
		remove: func() {}, handle: func(context.Context, *consumer.Message) error { return nil },
	}
}

func TestNotReadyWithoutProgress(t *testing.T) {
	for name, c := range map[string]struct {
		place func(*testing.T, *obstacle)
		words []string
	}{
		"missing topic": {func(t *testing.T, o *obstacle) {
			o.topic, o.remove = "later", func() {
				if err := o.cluster.Create(t.Context(), embedded.Topic{Name: "later", Partitions: 1}); err != nil {
					t.Error(err)
				}
			}
		}, []string{"topic later does not exist"}},
		"record fails for ever": {func(_ *testing.T, o *obstacle) {
			o.handle = func(context.Context, *consumer.Message) error { return o.fail(errors.New("database down")) }
		}, []string{"orders-0 at offset 0: database down"}},
		"handler hangs": {func(_ *testing.T, o *obstacle) {
			release := make(chan struct{})
			o.handle, o.remove = blocking(release), func() { close(release) }
		}, []string{"handler of orders-0"}},
		"commits are refused": {func(_ *testing.T, o *obstacle) {
			o.refuse(kmsg.OffsetCommit, kerr.TopicAuthorizationFailed)
		}, []string{"committing orders-0", "not authorized"}},
		"commits get no response": {func(_ *testing.T, o *obstacle) {
			_, release := apitest.Hold(o.cluster.Fake(), kmsg.OffsetCommit)
			o.remove = func() { close(release) }
		}, []string{"commit has had no response"}},
		"start is unknown": {func(_ *testing.T, o *obstacle) {
			o.refuse(kmsg.ListOffsets, kerr.OffsetNotAvailable)
		}, []string{"orders-0"}},
		"no leader": {func(_ *testing.T, o *obstacle) {
			o.refuse(kmsg.Fetch, kerr.LeaderNotAvailable)
		}, []string{"orders-0 cannot be read"}},
	} {
		policy := consumer.FailurePolicy{Retries: -1, Backoff: time.Millisecond, MaxBackoff: 10 * time.Millisecond}
		const stuck, stalled = 100 * time.Millisecond, time.Second
		embeddedtest.RunVirtual(t, name+", member", func(t *testing.T) {
			o := newObstacle(t)
			c.place(t, o)
			cfg := config(o.cluster.Addrs(), "g", o.topic)
			cfg.Failure = policy
			cfg.StuckAfter = stuck
			cfg.StalledAfter = stalled
			o.overcome(t, start(t, "a", cfg, o.handle).Ready, c.words...)
		})
		embeddedtest.RunVirtual(t, name+", reader", func(t *testing.T) {
			o := newObstacle(t)
			c.place(t, o)
			r, err := consumer.NewReader(consumer.ReaderConfig{
				Brokers: o.cluster.Addrs(), Group: "g", Ranges: []consumer.Range{{Topic: o.topic}}, WaitMissing: true,
				Sarama:  embeddedtest.ConfigFor(o.cluster.Addrs()),
				Failure: policy, StuckAfter: stuck, StalledAfter: stalled, Logger: config(nil, "").Logger,
				CommitInterval: 20 * time.Millisecond, TopicInterval: 100 * time.Millisecond,
			})
			if err != nil || !errors.Is(r.Ready(), consumer.ErrNotRunning) {
				t.Fatal(err, r.Ready())
			}
			go func() { _ = r.Run(t.Context(), o.handle) }() // Close returns the same error
			o.overcome(t, r.Ready, c.words...)
			if err := r.Close(); err != nil || !errors.Is(r.Ready(), consumer.ErrNotRunning) {
				t.Error(err, r.Ready())
			}
		})
	}
}

func TestNotReadyWhileOnAssignFails(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		o := newObstacle(t)
		cfg := config(o.cluster.Addrs(), "g", "orders")
		cfg.RetryAssign, cfg.Callbacks = true, callbacks.Funcs{OnAssign: func(context.Context,
			*callbacks.Assignment) error {
			return o.fail(errors.New("no state"))
		}}
		o.overcome(t, start(t, "a", cfg, nil).Ready, "OnAssign", "no state")
	})
}

func TestNotReadyWhileACallbackHangs(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		o, release := newObstacle(t), make(chan struct{})
		cfg := config(o.cluster.Addrs(), "g", "orders")
		cfg.StuckAfter, o.remove = 100*time.Millisecond, func() { close(release) }
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context,
			*callbacks.Assignment) error {
			<-release
			return nil
		}}
		o.overcome(t, start(t, "a", cfg, nil).Ready, "OnAssign of orders-0 has not returned")
	})
}

func TestReaderIsNotReadyBeforeItReads(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		o, release := newObstacle(t), make(chan struct{})
		r, err := consumer.NewReader(consumer.ReaderConfig{
			Brokers: o.cluster.Addrs(), Group: "g", Ranges: []consumer.Range{{Topic: "orders"}},
			Sarama:     embeddedtest.ConfigFor(o.cluster.Addrs()),
			Logger:     config(nil, "").Logger,
			StuckAfter: 100 * time.Millisecond, StalledAfter: time.Second,
			OnCaughtUp: func(strategy.TopicPartition) { <-release },
		})
		if err != nil {
			t.Fatal(err)
		}
		o.refuse(kmsg.OffsetFetch, kerr.CoordinatorLoadInProgress)
		go func() { _ = r.Run(t.Context(), o.handle) }() // Close returns the same error
		defer r.Close()
		embeddedtest.Eventually(t, "a reason",
			func() bool { return strings.Contains(fmt.Sprint(r.Ready()), "start offset of orders-0") })
		o.remove()
		o.remove = func() { close(release) }
		o.overcome(t, r.Ready, "callback for orders-0 has not returned")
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
		o.overcome(t, m.Ready, "rebalance has not ended")
	})
}

func TestLeaderReportsUnassignedPartitions(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
		policy, err := rules.Parse("gold.yaml", []byte("name: gold\neligible: partition.number == 0\n"))
		if err != nil {
			t.Fatal(err)
		}
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Assignors = []strategy.Assignor{policy}
		start(t, "a", cfg, nil).Sees("unassigned partitions", func(e consumer.Event) bool {
			u, ok := e.(consumer.PartitionsUnassigned)
			return ok && text(u.Partitions) == "orders-1 orders-2 orders-3" && u.Reasons[strategy.ReasonIneligible] == 3
		})
	})
}

// stalling returns a configuration in which only a fetch restart recovers from
// a silent broker.
func stalling(cluster *embedded.Cluster) (consumer.Config, *faultnet.Proxy) {
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.Sarama = sarama.NewConfig()
	cfg.Sarama.Consumer.MaxWaitTime = 50 * time.Millisecond
	cfg.StalledAfter = 500 * time.Millisecond
	return cfg, faultnet.Through(cfg.Sarama)
}

// A broker stops responding, but its connections stay open.
func TestStalledReadingIsBegunAnew(t *testing.T) {
	for _, handler := range []string{"ours", "Sarama's"} {
		embeddedtest.RunVirtual(t, handler, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
			cfg, net := stalling(cluster)
			var a *member
			if handler == "ours" {
				a = start(t, "a", cfg, nil)
			} else {
				s := apitest.NewSarama(t, "a", cfg)
				s.StartSarama()
				a = s.App
			}
			a.WaitRecords(10)
			net.Mute(false)
			for p := range int32(2) {
				embeddedtest.Produce(t, cluster, "orders", p, 5)
			}
			a.WaitRecords(20)
			apitest.InOrder(t, a.Handled())
			a.Sees("the restart", func(e consumer.Event) bool {
				r, ok := e.(consumer.FetchRestarted)
				return ok && r.Partition.Topic == "orders" && r.Next == 5 && r.For >= cfg.StalledAfter
			})
			a.BecomesReady()
			a.Closes()
			if n := len(a.Handled()); n != 20 {
				t.Errorf("%d records were handled; want 20", n)
			}
		})
	}
}

func TestReadyStalled(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg, net := stalling(cluster)
		a := start(t, "a", cfg, nil)
		a.WaitRecords(5)
		if err := a.Ready(); err != nil {
			t.Error(err)
		}
		net.Mute(true)
		a.Sees("the restart", func(e consumer.Event) bool { _, ok := e.(consumer.FetchRestarted); return ok })
		if err := a.Ready(); err == nil || !strings.Contains(err.Error(), "orders-0 is stalled") {
			t.Errorf("ready: %v", err)
		}
		a.Closes()
	})
}

// A slow handler fills the buffer and so stops fetching. That does not count as
// a stall.
func TestFullIsNotStalled(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{50}})
		cfg, _ := stalling(cluster)
		cfg.StalledAfter, cfg.PartitionBuffer = 100*time.Millisecond, 1
		release := make(chan struct{})
		a := start(t, "a", cfg, blocking(release))
		a.Polls("its buffer to be full", func() bool {
			list := a.Stats().Partitions
			return len(list) == 1 && list[0].Buffered >= cfg.PartitionBuffer
		})
		restarts := func() (n int) {
			a.Mu.Lock()
			defer a.Mu.Unlock()
			for _, e := range a.Events {
				if _, ok := e.(consumer.FetchRestarted); ok {
					n++
				}
			}
			return n
		}
		before := restarts() // on a busy machine the first record may take long
		time.Sleep(5 * cfg.StalledAfter)
		if err := a.Ready(); err != nil {
			t.Error(err)
		}
		if now := restarts(); now > before {
			t.Errorf("it was begun anew %d times", now-before)
		}
		close(release)
		a.WaitRecords(50)
	})
}
