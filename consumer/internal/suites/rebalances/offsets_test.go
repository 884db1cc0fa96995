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
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// Fetching committed offsets takes longer than RebalanceTimeout. Run continues,
// and the wait does not count against OnAssign's deadline.
func TestSlowOffsetFetchOutlastsRebalanceTimeout(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
		outage := embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.CoordinatorLoadInProgress, Count: -1,
		})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RebalanceTimeout = 500 * time.Millisecond
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, _ *callbacks.Assignment) error {
			return ctx.Err()
		}}

		a := start(t, "a", cfg, nil)
		a.Polls("Ready to name the committed offsets", func() bool {
			err := a.Ready()
			return err != nil && strings.Contains(err.Error(), "committed offsets")
		})
		time.Sleep(cfg.RebalanceTimeout)
		outage.Remove()

		a.WaitRecords(10)
		a.BecomesReady()
		a.Closes()
	})
}

// A rebalance begins before the previous one has fetched its offsets. Retained
// partitions must still be read, and be assigned only once.
func TestRebalanceDuringOffsetFetchSkipsAndRepeatsNoRecord(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{5}})
		fetching, release := make(chan struct{}, 100), make(chan struct{})
		fake := cluster.Fake()
		fake.ControlKey(int16(kmsg.OffsetFetch), func(kmsg.Request) (kmsg.Response, error, bool) {
			fetching <- struct{}{}
			fake.SleepControl(func() { <-release })
			return nil, nil, false
		})
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		<-fetching

		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		b.Sees("a rebalance", apitest.IsEvent[consumer.RebalanceEnded])
		close(release)

		a.WaitOwned(2)
		b.WaitOwned(2)
		apitest.OnceEach(t, 20, a, b)
	})
}

// Config.Workers stores its progress in a prefix of the commit's metadata.
func TestCommittedHidesWorkersMetadata(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		a := start(t, "a", cfg, nil)
		a.WaitOwned(1)
		offsets := map[strategy.TopicPartition]callbacks.Offset{at(0): {Metadata: "assignkit:1:AA;own"}}
		if err := a.Commit(t.Context(), offsets); err != nil {
			t.Fatal(err)
		}

		got, err := a.Committed(t.Context(), []strategy.TopicPartition{at(0)})

		if err != nil || got[at(0)].Metadata != "own" {
			t.Errorf(`Committed = %v, %v, want the metadata "own"`, got, err)
		}
	})
}

// denyOffsetFetch makes OffsetFetch fail for a topic until the fault is
// removed.
func denyOffsetFetch(t *testing.T, c *embedded.Cluster, topic string) *kfake.FaultHandle {
	return embeddedtest.Inject(t, c.Fake(), kfake.Fault{
		Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: topic, Err: kerr.TopicAuthorizationFailed, Count: -1,
	})
}

func TestDeniedOffsetFetchDelaysOnlyItsTopic(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t,
			embedded.Topic{Name: "orders", Partitions: 2, Records: []int{3}},
			embedded.Topic{Name: "secret", Partitions: 2, Records: []int{5}})
		first := start(t, "first", config(cluster.Addrs(), "g", "orders", "secret"), nil)
		first.WaitRecords(16)
		if err := first.CloseResult(); err != nil {
			t.Fatal(err)
		}
		embeddedtest.Produce(t, cluster, "orders", 0, 2)
		embeddedtest.Produce(t, cluster, "secret", 1, 2)
		secret := strategy.TopicPartition{Topic: "secret", Partition: 1}

		denial := denyOffsetFetch(t, cluster, "secret")
		a := start(t, "a", config(cluster.Addrs(), "g", "orders", "secret"), nil)
		a.WaitRecords(2)

		// Events, Ready and Stats blame only the denied topic.
		a.Sees("the missing ACL", func(e consumer.Event) bool {
			r, ok := e.(consumer.ReadTrouble)
			return ok && errors.Is(r.Err, consumer.ErrTopicUnauthorized) && r.Partition == secret
		})
		err := a.Ready()
		if err == nil || !strings.Contains(err.Error(), "secret-1") || strings.Contains(err.Error(), "orders") {
			t.Errorf("Ready = %v, want an error that names secret-1 but not orders", err)
		}
		for _, stats := range a.Stats().Partitions {
			denied := stats.Partition.Topic == "secret"
			if errors.Is(stats.Err, consumer.ErrTopicUnauthorized) != denied {
				t.Errorf("%v: Err = %v, want ErrTopicUnauthorized in secret alone", stats.Partition, stats.Err)
			}
			if (stats.Position < 0) != denied {
				t.Errorf("%v: Position = %d, want it negative in secret alone", stats.Partition, stats.Position)
			}
		}
		embeddedtest.Produce(t, cluster, "orders", 1, 1)
		a.WaitRecords(3)

		// With the ACL, the topic resumes at its committed offsets.
		denial.Remove()
		a.WaitRecords(5)
		a.Sees("the recovery", func(e consumer.Event) bool {
			r, ok := e.(consumer.ReadTrouble)
			return ok && r.Err == nil && r.Partition == secret
		})
		embeddedtest.Eventually(t, "the member is ready", func() bool { return a.Ready() == nil })
		for _, record := range a.Handled() {
			if strings.HasPrefix(record, "secret") && record != "secret-1@5" && record != "secret-1@6" {
				t.Errorf("handled %s again, want only secret-1@5 and secret-1@6 of that topic", record)
			}
		}
		a.Closes()
	})
}

// SetStart and Seek need no committed offset. A member that is waiting for
// offsets can still leave the group.
func TestExplicitStartWorksWhileOffsetFetchIsDenied(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "secret", Partitions: 3, Records: []int{5}})
		denyOffsetFetch(t, cluster, "secret")
		cfg := config(cluster.Addrs(), "g", "secret")
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			return a.SetStart(strategy.TopicPartition{Topic: "secret"}, apitest.FromOffset(4))
		}}

		a := start(t, "a", cfg, nil)
		a.WaitRecords(1)

		embeddedtest.Eventually(t, "Seek succeeds", func() bool {
			return a.Seek(strategy.TopicPartition{Topic: "secret", Partition: 1}, apitest.FromOffset(3)) == nil
		})
		a.WaitRecords(3)

		for _, stats := range a.Stats().Partitions {
			if waits := stats.Partition.Partition == 2; waits != (stats.Err != nil) {
				t.Errorf("%v: Err = %v, want an error in partition 2 alone", stats.Partition, stats.Err)
			}
		}
		a.Closes()
	})
}

// If no record is at or after the start time, finding the start offset takes
// two ListOffsets requests. A record that is written between the requests must
// not be skipped.
func TestStartTimeKeepsARecordWrittenMeanwhile(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		fake := cluster.Fake()
		requests := 0
		secondRequest, written := make(chan struct{}), make(chan struct{})
		fake.ControlKey(kmsg.ListOffsets.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			requests++
			if requests == 2 {
				close(secondRequest)
				fake.SleepControl(func() { <-written })
			}
			return nil, nil, false
		})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Start = apitest.FromTime(time.Unix(1, 0))

		a := start(t, "a", cfg, nil)
		<-secondRequest
		embeddedtest.Produce(t, cluster, "orders", 0, 1)
		close(written)

		a.WaitRecords(1)
	})
}
