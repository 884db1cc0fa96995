package rebalances

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// Fetching committed offsets takes longer than RebalanceTimeout. Run continues,
// and the wait does not count against OnAssign's deadline.
func TestCommittedOffsetsAreWaitedFor(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
		fault := embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.CoordinatorLoadInProgress, Count: -1,
		})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RebalanceTimeout = 500 * time.Millisecond
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, _ *callbacks.Assignment) error {
			return ctx.Err()
		}}
		a := start(t, "a", cfg, nil)
		a.Polls("that it is not ready", func() bool {
			err := a.Ready()
			return err != nil && strings.Contains(err.Error(), "committed offsets")
		})
		time.Sleep(cfg.RebalanceTimeout)
		fault.Remove()
		a.WaitRecords(10)
		a.BecomesReady()
		if err := a.CloseResult(); err != nil {
			t.Error(err)
		}
	})
}

func TestCommittedHidesWorkersMetadata(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		m, p := start(t, "a", cfg, nil), strategy.TopicPartition{Topic: "orders"}
		m.WaitOwned(1)
		err := m.Commit(t.Context(), map[strategy.TopicPartition]callbacks.Offset{p: {Metadata: "assignkit:1:AA;own"}})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := m.Committed(t.Context(), []strategy.TopicPartition{p}); err != nil || got[p].Metadata != "own" {
			t.Errorf("Committed returned %v, %v", got, err)
		}
	})
}

// refuse makes OffsetFetch fail for a topic until the fault is removed.
func refuse(t *testing.T, c *embedded.Cluster, topic string) *kfake.FaultHandle {
	return embeddedtest.Inject(t, c.Fake(), kfake.Fault{
		Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: topic, Err: kerr.TopicAuthorizationFailed, Count: -1,
	})
}

// A topic whose OffsetFetch is denied waits, while other topics are read.
func TestCommittedOfOneTopicRefused(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{3}},
			embedded.Topic{Name: "secret", Partitions: 2, Records: []int{5}})
		first := start(t, "first", config(cluster.Addrs(), "g", "orders", "secret"), nil)
		first.WaitRecords(16)
		if err := first.CloseResult(); err != nil {
			t.Fatal(err)
		}
		embeddedtest.Produce(t, cluster, "orders", 0, 2)
		embeddedtest.Produce(t, cluster, "secret", 1, 2)
		fault := refuse(t, cluster, "secret")
		a := start(t, "a", config(cluster.Addrs(), "g", "orders", "secret"), nil)
		a.WaitRecords(2)
		secret := strategy.TopicPartition{Topic: "secret", Partition: 1}
		a.Sees("the lack of rights", func(e consumer.Event) bool {
			r, ok := e.(consumer.ReadTrouble)
			return ok && errors.Is(r.Err, consumer.ErrTopicUnauthorized) && r.Partition == secret
		})
		err := a.Ready()
		if err == nil || !strings.Contains(err.Error(), "secret-1") || strings.Contains(err.Error(), "orders") {
			t.Errorf("it is ready: %v", err)
		}
		for _, s := range a.Stats().Partitions {
			waits := s.Partition.Topic == "secret"
			if waits != errors.Is(s.Err, consumer.ErrTopicUnauthorized) || waits != (s.Position < 0) {
				t.Errorf("%+v", s)
			}
		}
		embeddedtest.Produce(t, cluster, "orders", 1, 1)
		a.WaitRecords(3)
		fault.Remove()
		a.WaitRecords(5)
		a.Sees("that it can be read", func(e consumer.Event) bool {
			r, ok := e.(consumer.ReadTrouble)
			return ok && r.Err == nil && r.Partition == secret
		})
		embeddedtest.Eventually(t, "it is ready", func() bool { return a.Ready() == nil })
		a.Mu.Lock()
		for _, r := range a.Records {
			if strings.HasPrefix(r, "secret") && r != "secret-1@5" && r != "secret-1@6" {
				t.Errorf("%s was handled again", r)
			}
		}
		a.Mu.Unlock()
		if err := a.CloseResult(); err != nil {
			t.Error(err)
		}
	})
}

// While OffsetFetch is denied, a Seek still starts a partition. A member that
// is waiting for offsets can still leave the group.
func TestCommittedRefusedNotNeeded(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "secret", Partitions: 3, Records: []int{5}})
		refuse(t, cluster, "secret")
		cfg := config(cluster.Addrs(), "g", "secret")
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			return a.SetStart(strategy.TopicPartition{Topic: "secret"},
				callbacks.Start{From: callbacks.FromOffset, Offset: 4})
		}}
		a := start(t, "a", cfg, nil)
		a.WaitRecords(1)
		embeddedtest.Eventually(t, "it is sought elsewhere", func() bool {
			return a.Seek(strategy.TopicPartition{Topic: "secret", Partition: 1},
				callbacks.Start{From: callbacks.FromOffset, Offset: 3}) == nil
		})
		a.WaitRecords(3)
		for _, s := range a.Stats().Partitions {
			if waits := s.Partition.Partition == 2; waits != (s.Err != nil) {
				t.Errorf("%+v", s)
			}
		}
		if err := a.CloseResult(); err != nil {
			t.Error(err)
		}
	})
}

// If no record is at or after the start time, finding the start offset takes
// two ListOffsets requests. A record that is written between the requests must
// not be skipped.
func TestStartTimeKeepsARecordWrittenMeanwhile(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		fake, requests := cluster.Fake(), 0
		second, written := make(chan struct{}), make(chan struct{})
		fake.ControlKey(kmsg.ListOffsets.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			requests++
			if requests == 2 {
				close(second)
				fake.SleepControl(func() { <-written })
			}
			return nil, nil, false
		})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Start = callbacks.Start{From: callbacks.FromTimestamp, Time: time.Unix(1, 0)}
		a := start(t, "a", cfg, nil)
		<-second
		embeddedtest.Produce(t, cluster, "orders", 0, 1)
		close(written)
		a.WaitRecords(1)
	})
}
