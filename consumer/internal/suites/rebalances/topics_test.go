package rebalances

import (
	"context"
	"fmt"
	"slices"
	"strings"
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
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

// Added partitions get records before they are assigned. Those records are read
// although Start is latest.
func TestTopicGrows(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Start.From = callbacks.FromLatest
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
			for p := range callbacks.Each(a.Added) {
				if p.Partition > 0 {
					if err := cluster.Produce(ctx, p.Topic, p.Partition, 2); err != nil {
						return err
					}
				}
			}
			return nil
		}}
		a := start(t, "a", cfg, nil)
		a.WaitOwned(1)
		admin, err := sarama.NewClusterAdmin(cluster.Addrs(), cluster.Config("admin"))
		if err != nil {
			t.Fatal(err)
		}
		defer admin.Close()
		if err := admin.CreatePartitions("orders", 3, nil, false); err != nil {
			t.Fatal(err)
		}
		a.WaitOwned(3)
		a.WaitRecords(4)
	})
}

// A broker wrongly reports a topic as unknown, once.
func TestBrokerThatIsBehind(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.TopicInterval = 20 * time.Millisecond
		a := start(t, "a", cfg, nil)
		a.WaitRecords(1) // from here on, only topic refreshes request metadata
		fake := cluster.Fake()
		behind := embeddedtest.Inject(t, fake, kfake.Fault{
			Keys: []kmsg.Key{kmsg.Metadata}, Topic: "orders", Err: kerr.UnknownTopicOrPartition,
		})
		a.Polls("the wrong answer", func() bool { return behind.Hits() == 1 })
		looks := embeddedtest.Inject(t, fake, kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Observe: true, Count: -1})
		a.Polls("more looks", func() bool { return looks.Hits() > 3 })
		if log := a.Noted(); len(log) != 1 {
			t.Errorf("callbacks %q", log)
		}
		if err := a.CloseResult(); err != nil {
			t.Error(err)
		}
		if slices.Contains(a.Events, consumer.Event(consumer.TopicMissing{Topic: "orders"})) {
			t.Error("the topic is told to be missing")
		}
	})
}

// One member sees the deletion in a metadata refresh. The other learns of it
// through the rebalance.
func TestDeletedTopicIsLostByAll(t *testing.T) {
	cases := map[string][]strategy.Assignor{"cooperative": nil, "eager": {roundrobin.Assignor{}}}
	for name, assignors := range apitest.Runnable(t, cases) {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2},
				embedded.Topic{Name: "gone", Partitions: 2, Records: []int{5}})
			cfg := config(cluster.Addrs(), "g", "orders", "gone")
			cfg.Assignors, cfg.Start.From = assignors, callbacks.FromLatest
			if apitest.BrokerAssigns(t) {
				cfg.ServerAssignor = "range" // gives each member a part of each topic
			}
			a := start(t, "a", cfg, nil)
			a.WaitOwned(4)
			cfg.TopicInterval = time.Hour
			b := start(t, "b", cfg, nil)
			a.WaitOwned(2)
			b.WaitOwned(2)
			lost := func(m *member) string {
				m.Mu.Lock()
				defer m.Mu.Unlock()
				for p, n := range m.Held {
					if n > 0 && (p == "gone-0" || p == "gone-1") {
						return "lost(deleted) " + p
					}
				}
				t.Fatalf("%s has nothing of the topic: %q", m.Name, m.Log)
				return ""
			}
			lostByA, lostByB := lost(a), lost(b)
			apitest.DeleteTopic(t, cluster, "gone")
			a.Wait("the loss", func() bool { return slices.Contains(a.Log, lostByA) })
			b.Wait("the loss", func() bool { return slices.Contains(b.Log, lostByB) })
			a.WaitOwned(1)
			b.WaitOwned(1)

			// The recreated topic is read from its beginning, although Start is
			// latest.
			recreated := embedded.Topic{Name: "gone", Partitions: 2, Records: []int{7}}
			if err := cluster.Create(t.Context(), recreated); err != nil {
				t.Fatal(err)
			}
			apitest.OnceEach(t, 14, a, b)
			for _, m := range []*member{a, b} {
				m.Closes()
			}
		})
	}
}

// The topic is recreated between two metadata refreshes, so it never appears
// missing. Records that were read before the member noticed are repeated,
// because reading may have begun mid-log.
func TestRecreatedTopic(t *testing.T) {
	for name, from := range map[string]callbacks.From{
		"read from the end": callbacks.FromLatest, "read from the beginning": callbacks.FromEarliest,
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Start.From, cfg.CommitInterval = from, time.Millisecond
			a := start(t, "a", cfg, nil)
			a.WaitOwned(2)
			if from == callbacks.FromEarliest {
				a.WaitRecords(10)
			}
			apitest.DeleteTopic(t, cluster, "orders")
			recreated := embedded.Topic{Name: "orders", Partitions: 2, Records: []int{7}}
			if err := cluster.Create(t.Context(), recreated); err != nil {
				t.Fatal(err)
			}
			const loss = "lost(deleted) orders-0 orders-1"
			a.Wait("the loss", func() bool { return slices.Contains(a.Log, loss) })
			a.WaitOwned(2)
			for p := range 2 { // all records are handled after OnLost
				for offset := range int64(7) {
					record := fmt.Sprintf("orders-%d@%d", p, offset)
					a.Wait(record, func() bool { return slices.Contains(a.Records[a.Marks[loss]:], record) })
				}
			}
			a.Sees("the news", func(e consumer.Event) bool {
				_, found := e.(consumer.TopicFound)
				return found || e == consumer.TopicRecreated{Topic: "orders", Partitions: 2}
			})
			a.BecomesReady()
			a.Closes()
		})
	}
}

// The coordinator unassigns a deleted topic's partitions before the member's
// metadata shows the deletion. The member must still call OnLost, not OnRevoke.
func TestDeletionSeenFirstByTheCoordinator(t *testing.T) {
	for _, off := range []bool{false, true} {
		embeddedtest.RunVirtual(t, fmt.Sprint("hand-over off=", off), func(t *testing.T) {
			cluster := startCluster(t, oneRecord)
			cfg := assignedByBroker(cluster.Addrs())
			cfg.TopicInterval, cfg.HandOver.Off = time.Hour, off
			a := start(t, "a", cfg, nil)
			a.WaitRecords(1)
			admin, fake := embeddedtest.Admin(t, cluster), cluster.Fake()
			fake.ControlKey(int16(kmsg.Metadata), func(kmsg.Request) (kmsg.Response, error, bool) {
				fake.SleepControl(func() { time.Sleep(4 * cfg.HeartbeatInterval) })
				return nil, nil, false
			})
			if err := admin.DeleteTopic("orders"); err != nil {
				t.Fatal(err)
			}
			a.WaitOwned(0)
			if got := a.Noted()[1]; got != "lost(deleted) orders-0" {
				t.Errorf("the callback is %q", got)
			}
		})
	}
}

// A commit that identifies a deleted topic by name can be stored for the
// recreated topic. The member must not resume at that stale offset.
func TestCommitReachesRecreatedTopic(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		a := start(t, "a", cfg, nil)
		a.WaitRecords(5)
		entered, release := apitest.Hold(cluster.Fake(), kmsg.OffsetCommit)
		a.CommitAsync(map[strategy.TopicPartition]callbacks.Offset{{Topic: "orders"}: {Offset: 5}}, nil)
		<-entered
		apitest.DeleteTopic(t, cluster, "orders")
		create(t, cluster, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{7}})
		close(release)
		a.WaitRecords(5 + 7)
	})
}

// A member gives up a new partition that only the leader has seen in the
// brokers' metadata. The member must not report the partition as deleted. If it
// did, it would skip the commit, and applications would drop their stored
// offset.
func TestNewPartitionIsNotDeleted(t *testing.T) {
	for _, how := range []string{"topic grows", "topic is created", "eager rebalance"} {
		embeddedtest.RunVirtual(t, how, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.TopicInterval, cfg.HandOver.Off = 20*time.Millisecond, true
			switch how {
			case "topic is created":
				cfg.Topics = append(cfg.Topics, "new")
			case "eager rebalance":
				cfg.Assignors = []strategy.Assignor{roundrobin.Assignor{}}
			}
			a := start(t, "a", cfg, nil)
			a.WaitOwned(2)
			cfg.TopicInterval = time.Hour
			b := start(t, "b", cfg, nil)
			b.WaitOwned(1)

			var err error
			if how == "topic is created" {
				err = cluster.Create(t.Context(), embedded.Topic{Name: "new", Partitions: 2})
			} else {
				err = embeddedtest.Admin(t, cluster).CreatePartitions("orders", 4, nil, false)
			}
			if err != nil {
				t.Fatal(err)
			}
			b.WaitOwned(2)
			if how == "eager rebalance" {
				a.Closes()
				b.WaitOwned(4)
			}
			b.Closes()
			if log := strings.Join(b.Noted(), "; "); strings.Contains(log, "lost") {
				t.Errorf("callbacks: %s", log)
			}
		})
	}
}
