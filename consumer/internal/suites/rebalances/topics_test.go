package rebalances

import (
	"context"
	"fmt"
	"slices"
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
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

// Added partitions get records before their first fetch. Those records are read
// although Start is latest.
func TestAddedPartitionsAreReadFromTheBeginning(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Start.From = callbacks.FromLatest
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
			for p := range callbacks.Each(a.Added) {
				if p.Partition == 0 {
					continue
				}
				if err := cluster.Produce(ctx, p.Topic, p.Partition, 2); err != nil {
					return err
				}
			}
			return nil
		}}
		a := start(t, "a", cfg, nil)
		a.WaitOwned(1)

		if err := embeddedtest.Admin(t, cluster).CreatePartitions("orders", 3, nil, false); err != nil {
			t.Fatal(err)
		}

		a.WaitOwned(3)
		a.WaitRecords(4)
	})
}

// A broker with stale metadata wrongly reports a topic as unknown.
func TestOneUnknownTopicResponseIsNotADeletion(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, oneRecord)
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.TopicInterval = 20 * time.Millisecond
		a := start(t, "a", cfg, nil)
		a.WaitRecords(1) // from here on, only topic refreshes request metadata

		stale := embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.Metadata}, Topic: "orders", Err: kerr.UnknownTopicOrPartition,
		})
		a.Polls("the stale response", func() bool { return stale.Hits() == 1 })
		refreshes := observe(t, cluster, kmsg.Metadata)
		a.Polls("further refreshes", func() bool { return refreshes.Hits() > 3 })

		expectCallbacks(a, 1)
		a.Closes()
		if slices.Contains(a.Events, consumer.Event(consumer.TopicMissing{Topic: "orders"})) {
			t.Errorf("events = %v, want no TopicMissing", a.EventNames())
		}
	})
}

// ownedPartitionOf returns a partition that a member owns in a topic, such as
// "orders-0".
func ownedPartitionOf(m *member, topic string) string {
	m.T.Helper()
	m.Mu.Lock()
	defer m.Mu.Unlock()

	for p, n := range m.Held {
		if n > 0 && strings.HasPrefix(p, topic+"-") {
			return p
		}
	}
	m.T.Fatalf("%s: callbacks = %q, want a partition of %s", m.Name, m.Log, topic)
	return ""
}

// One member sees the deletion in a metadata refresh. The other learns of it
// through the rebalance.
func TestDeletedTopicIsLostByAll(t *testing.T) {
	tests := map[string][]strategy.Assignor{"cooperative": nil, "eager": {roundrobin.Assignor{}}}

	for name, assignors := range apitest.Runnable(t, tests) {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t,
				embedded.Topic{Name: "orders", Partitions: 2},
				embedded.Topic{Name: "gone", Partitions: 2, Records: []int{5}})
			cfg := config(cluster.Addrs(), "g", "orders", "gone")
			cfg.Assignors = assignors
			cfg.Start.From = callbacks.FromLatest
			if apitest.BrokerAssigns(t) {
				cfg.ServerAssignor = "range" // gives each member a part of each topic
			}

			a := start(t, "a", cfg, nil)
			a.WaitOwned(4)
			cfg.TopicInterval = time.Hour
			b := start(t, "b", cfg, nil)
			a.WaitOwned(2)
			b.WaitOwned(2)
			ofA, ofB := ownedPartitionOf(a, "gone"), ownedPartitionOf(b, "gone")

			apitest.DeleteTopic(t, cluster, "gone")
			waitCallback(a, "lost(deleted) "+ofA)
			waitCallback(b, "lost(deleted) "+ofB)
			a.WaitOwned(1)
			b.WaitOwned(1)

			// The recreated topic is read from its beginning, although Start is
			// latest.
			apitest.CreateTopic(t, cluster, embedded.Topic{Name: "gone", Partitions: 2, Records: []int{7}})
			apitest.OnceEach(t, 14, a, b)
			a.Closes()
			b.Closes()
		})
	}
}

// The topic is recreated between two metadata refreshes, so it never appears
// missing. Records that were read before the member noticed are repeated,
// because reading may have begun mid-log.
func TestRecreatedTopicIsReadFromTheBeginning(t *testing.T) {
	starts := map[string]callbacks.From{
		"start at the end":       callbacks.FromLatest,
		"start at the beginning": callbacks.FromEarliest,
	}

	for name, from := range starts {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Start.From = from
			cfg.CommitInterval = time.Millisecond
			a := start(t, "a", cfg, nil)
			a.WaitOwned(2)
			if from == callbacks.FromEarliest {
				a.WaitRecords(10)
			}

			apitest.DeleteTopic(t, cluster, "orders")
			apitest.CreateTopic(t, cluster, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{7}})

			// All records are handled after OnLost.
			const loss = "lost(deleted) orders-0 orders-1"
			waitCallback(a, loss)
			a.WaitOwned(2)
			for p := range 2 {
				for offset := range int64(7) {
					record := fmt.Sprintf("orders-%d@%d", p, offset)
					a.Wait(record, func() bool { return slices.Contains(a.Records[a.Marks[loss]:], record) })
				}
			}

			a.Sees("TopicFound or TopicRecreated", func(e consumer.Event) bool {
				recreated := e == consumer.TopicRecreated{Topic: "orders", Partitions: 2}
				return recreated || apitest.IsEvent[consumer.TopicFound](e)
			})
			a.BecomesReady()
			a.Closes()
		})
	}
}

// The coordinator unassigns a deleted topic's partitions before the member's
// metadata shows the deletion. The member must still call OnLost, not OnRevoke.
func TestDeletionSeenFirstByTheCoordinatorIsALoss(t *testing.T) {
	for name, off := range map[string]bool{"hand-over on": false, "hand-over off": true} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, oneRecord)
			cfg := consumerProtocolConfig(cluster.Addrs())
			cfg.TopicInterval = time.Hour
			cfg.HandOver.Off = off
			a := start(t, "a", cfg, nil)
			a.WaitRecords(1)

			admin := embeddedtest.Admin(t, cluster)
			fake := cluster.Fake()
			fake.ControlKey(int16(kmsg.Metadata), func(kmsg.Request) (kmsg.Response, error, bool) {
				fake.SleepControl(func() { time.Sleep(4 * cfg.HeartbeatInterval) })
				return nil, nil, false
			})
			if err := admin.DeleteTopic("orders"); err != nil {
				t.Fatal(err)
			}

			a.WaitOwned(0)
			if got, want := a.Noted()[1], "lost(deleted) orders-0"; got != want {
				t.Errorf("second callback = %q, want %q", got, want)
			}
		})
	}
}

// A commit that identifies a deleted topic by name can be stored for the
// recreated topic. The member must not resume at that stale offset.
func TestStaleCommitSkipsNoRecordOfARecreatedTopic(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		a := start(t, "a", cfg, nil)
		a.WaitRecords(5)

		entered, release := apitest.Hold(cluster.Fake(), kmsg.OffsetCommit)
		a.CommitAsync(apitest.OffsetAt(5), nil)
		<-entered
		apitest.DeleteTopic(t, cluster, "orders")
		apitest.CreateTopic(t, cluster, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{7}})
		close(release)

		a.WaitRecords(5 + 7)
	})
}

// A member gives up a new partition that only the leader has seen in the
// brokers' metadata. The member must not report the partition as deleted. If it
// did, it would skip the commit, and applications would drop their stored
// offset.
func TestNewPartitionIsNotReportedAsDeleted(t *testing.T) {
	tests := map[string]struct{ newTopic, eager bool }{
		"topic grows":      {},
		"topic is created": {newTopic: true},
		"eager rebalance":  {eager: true},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.TopicInterval = 20 * time.Millisecond
			cfg.HandOver.Off = true
			if test.newTopic {
				cfg.Topics = append(cfg.Topics, "new")
			}
			if test.eager {
				cfg.Assignors = []strategy.Assignor{roundrobin.Assignor{}}
			}

			leader := start(t, "a", cfg, nil)
			leader.WaitOwned(2)
			cfg.TopicInterval = time.Hour
			follower := start(t, "b", cfg, nil)
			follower.WaitOwned(1)

			if test.newTopic {
				apitest.CreateTopic(t, cluster, embedded.Topic{Name: "new", Partitions: 2})
			} else if err := embeddedtest.Admin(t, cluster).CreatePartitions("orders", 4, nil, false); err != nil {
				t.Fatal(err)
			}
			follower.WaitOwned(2)

			if test.eager {
				leader.Closes()
				follower.WaitOwned(4)
			}
			follower.Closes()

			expectNoLoss(follower)
		})
	}
}
