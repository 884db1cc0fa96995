package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// An obstacle keeps a consumer or reader from making progress, until it is removed.
type obstacle struct {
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
	o.remove = o.cluster.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{key}, Err: err, Count: -1}).Remove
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
	return &obstacle{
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
			_, release := hold(o.cluster.Fake(), kmsg.OffsetCommit)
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
	embeddedtest.Virtual(t, testNotReadyWhileOnAssignFails)
}

func testNotReadyWhileOnAssignFails(t *testing.T) {
	o := newObstacle(t)
	cfg := config(o.cluster.Addrs(), "g", "orders")
	cfg.RetryAssign, cfg.Callbacks = true, callbacks.Funcs{OnAssign: func(context.Context,
		*callbacks.Assignment) error {
		return o.fail(errors.New("no state"))
	}}
	o.overcome(t, start(t, "a", cfg, nil).Ready, "OnAssign", "no state")
}

func TestNotReadyWhileACallbackHangs(t *testing.T) {
	embeddedtest.Virtual(t, testNotReadyWhileACallbackHangs)
}

func testNotReadyWhileACallbackHangs(t *testing.T) {
	o, release := newObstacle(t), make(chan struct{})
	cfg := config(o.cluster.Addrs(), "g", "orders")
	cfg.StuckAfter, o.remove = 100*time.Millisecond, func() { close(release) }
	cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context,
		*callbacks.Assignment) error {
		<-release
		return nil
	}}
	o.overcome(t, start(t, "a", cfg, nil).Ready, "OnAssign of orders-0 has not returned")
}

func TestReaderIsNotReadyBeforeItReads(t *testing.T) {
	embeddedtest.Virtual(t, testReaderIsNotReadyBeforeItReads)
}

func testReaderIsNotReadyBeforeItReads(t *testing.T) {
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
}

func TestNotReadyInAnEndlessRebalance(t *testing.T) {
	embeddedtest.Virtual(t, testNotReadyInAnEndlessRebalance)
}

func testNotReadyInAnEndlessRebalance(t *testing.T) {
	o := newObstacle(t)
	cfg := config(o.cluster.Addrs(), "g", "orders")
	cfg.RebalanceTimeout = time.Second
	m := start(t, "a", cfg, nil)
	m.WaitRecords(3)
	o.refuse(kmsg.JoinGroup, kerr.RebalanceInProgress)
	o.cluster.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.RebalanceInProgress})
	o.overcome(t, m.Ready, "rebalance has not ended")
}

func TestLeaderReportsUnassignedPartitions(t *testing.T) {
	embeddedtest.Virtual(t, testLeaderReportsUnassignedPartitions)
}

func testLeaderReportsUnassignedPartitions(t *testing.T) {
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
}
