package rebalances

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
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
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategy"
)

// Brokers accept a commit for another member's partition, so the consumer must
// not send such a commit.
func TestForeignCommitIsNotSent(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		b := start(t, "b", cfg, nil)
		b.WaitOwned(1)
		b.BecomesReady()
		sent := embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetCommit}, Observe: true, Count: -1,
		})
		moved := map[strategy.TopicPartition]callbacks.Offset{
			{Topic: "orders", Partition: b.Owned()[0].Partitions[0]}: {Offset: 7},
		}
		async := make(chan error, 1)
		a.CommitAsync(moved, func(err error) { async <- err })
		for _, err := range []error{a.Commit(t.Context(), moved), <-async} {
			if !errors.Is(err, consumer.ErrNotOwned) {
				t.Errorf("the old owner's commit returned %v", err)
			}
		}
		if err := b.Commit(t.Context(), moved); err != nil || sent.Hits() != 1 {
			t.Errorf("the new owner's commit returned %v, after %d requests in all", err, sent.Hits())
		}
	})
}

func TestStaticRestart(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		other := start(t, "other", cfg, nil)
		other.WaitRecords(20)
		cfg.InstanceID = "one"
		first := start(t, "first", cfg, nil)
		first.WaitOwned(2)
		had := text(first.Owned())
		first.Closes()
		for p := range int32(4) {
			embeddedtest.Produce(t, cluster, "orders", p, 1)
		}
		second := start(t, "second", cfg, nil)
		apitest.OnceEach(t, 24, other, first, second)
		if got := text(second.Owned()); got != had || len(other.Noted()) != 2 {
			t.Errorf("had %s and has %s; the other member's callbacks: %q", had, got, other.Noted())
		}
	})
}

// Each RebalanceBegan event has a matching RebalanceEnded event and a trace
// line. Together they account for every added and removed partition.
func TestRebalanceEventsPairUp(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6})
		cfg := config(cluster.Addrs(), "g", "orders")
		traced := cfg
		var lines bytes.Buffer
		traced.Trace = &lines
		traced.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
			time.Sleep(time.Second) // so that the next rebalance begins while OnAssign still runs
			return nil
		}}
		a := start(t, "a", traced, nil)
		a.WaitOwned(6)
		b, c := start(t, "b", cfg, nil), start(t, "c", cfg, nil)
		for _, m := range []*member{a, b, c} {
			m.WaitOwned(2)
		}
		b.Closes()
		c.Closes()
		a.WaitOwned(6)
		a.Wait("rebalances that add up to six partitions", func() bool {
			owned := 0
			for _, e := range a.RebalancesEnded() {
				owned += strategy.Count(e.Added) - strategy.Count(e.Removed)
			}
			return owned == 6 && len(a.RebalancesEnded()) > 2
		})
		a.Cancel()
		if err := a.Result(); err != nil {
			t.Fatal(err)
		}
		for _, m := range []*member{a, b, c} {
			open := false
			for _, e := range m.Events {
				_, began := e.(consumer.RebalanceBegan)
				if _, ended := e.(consumer.RebalanceEnded); began && open || ended && !open {
					t.Fatalf("%s: events %v", m.Name, m.EventNames())
				} else if began || ended {
					open = began
				}
			}
			if open && m == a {
				t.Errorf("the last rebalance did not end: %v", m.EventNames())
			}
		}
		list, ends := apitest.ReadTrace(t, &lines), a.RebalancesEnded()
		if len(list) != len(ends) {
			t.Fatalf("%d trace lines for %d rebalances", len(list), len(ends))
		}
		for i, r := range list {
			if r.Generation != ends[i].Generation || r.Protocol != embeddedtest.Protocol(t) ||
				ends[i].ByBroker != apitest.BrokerAssigns(t) ||
				!slices.EqualFunc(r.Added, ends[i].Added, strategy.TopicPartitions.Equal) {
				t.Errorf("line %+v is of rebalance %+v", r, ends[i])
			}
		}
	})
}

// Members leave at random points of their join, even during SyncGroup. The
// remaining member gets all partitions.
func TestLeavingWhileJoining(t *testing.T) {
	for seed := range uint64(10) {
		embeddedtest.RunVirtual(t, strconv.FormatUint(seed, 10), func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6})
			rng := rand.New(rand.NewPCG(seed, 1))
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Assignors = []strategy.Assignor{lingering{rangeassign.Assignor{}}}
			if seed%2 == 0 {
				cfg.Assignors[0] = strategy.Cooperative(cfg.Assignors[0])
			}
			stays := start(t, "stays", cfg, nil)
			var all sync.WaitGroup
			for i := range 3 {
				m := newMember(t, "m"+strconv.Itoa(i), cfg)
				after := time.Duration(rng.IntN(100_000)) * time.Microsecond
				m.StartHandler(nil)
				all.Go(func() {
					time.Sleep(after)
					if err := m.Close(); err != nil {
						t.Errorf("%s: %v", m.Name, err)
					}
				})
			}
			all.Wait()
			embeddedtest.Eventually(t, "who stays has all", func() bool {
				s := stays.Stats()
				return s.State == "stable" && len(s.Partitions) == 6
			})
		})
	}
}

// lingering is a slow assignor, so that the followers wait in SyncGroup.
type lingering struct{ rangeassign.Assignor }

func (a lingering) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	time.Sleep(20 * time.Millisecond)
	return a.Assignor.Assign(ctx, g)
}

// Static and dynamic members close with each LeaveOnClose value. A member that
// stays keeps its partitions until its session expires. Processed records are
// always committed.
func TestLeaveOnClose(t *testing.T) {
	for name, test := range map[string]struct {
		instance string
		leave    consumer.LeaveOnClose
		stays    bool
	}{
		"dynamic":         {"", consumer.LeaveByKind, false},
		"dynamic, leaves": {"", consumer.LeaveAlways, false},
		"dynamic, stays":  {"", consumer.LeaveNever, true},
		"static":          {"i", consumer.LeaveByKind, true},
		"static, leaves":  {"i", consumer.LeaveAlways, false},
		"static, stays":   {"i", consumer.LeaveNever, true},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
			cfg := config(cluster.Addrs(), "g", "orders")
			b := start(t, "b", cfg, nil)
			b.WaitOwned(2)
			cfg.InstanceID = test.instance
			cfg.LeaveOnClose = test.leave
			cfg.SessionTimeout = 8 * time.Second
			a := start(t, "a", cfg, nil)
			a.WaitOwned(1)
			b.WaitOwned(1)
			a.Closes()
			admin := embeddedtest.Admin(t, cluster)
			groups, err := admin.DescribeConsumerGroups([]string{"g"})
			if err != nil {
				t.Fatal(err)
			}
			members := 1
			if test.stays {
				members = 2
			}
			if n := len(groups[0].Members); n != members {
				t.Errorf("the group has %d members, want %d", n, members)
			}
			b.WaitOwned(2)
			b.Mu.Lock()
			defer b.Mu.Unlock()
			if _, ok := b.Marks["lost(expired) orders-0"]; ok {
				t.Error("the other one has lost something")
			}
		})
	}
}

func TestCoordinatorLostSaysWhy(t *testing.T) {
	for _, test := range []struct {
		name  string
		fault func(*testing.T, *kfake.Cluster)
		want  string
	}{
		{"silent", func(t *testing.T, c *kfake.Cluster) {
			_, release := apitest.Hold(c, apitest.KeyFor(t, kmsg.Heartbeat))
			t.Cleanup(func() { close(release) })
		}, "does not respond"},
		{"moved", func(_ *testing.T, c *kfake.Cluster) {
			embeddedtest.Inject(t, c, kfake.Fault{Keys: apitest.Heartbeats, Err: kerr.NotCoordinator})
		}, "no longer coordinates"},
		{"broken", func(t *testing.T, c *kfake.Cluster) {
			embeddedtest.Control(t, c, apitest.KeyFor(t, kmsg.Heartbeat), func(kmsg.Request) (kmsg.Response, error, bool) {
				return nil, errors.New("hang up"), true
			})
		}, "EOF"},
	} {
		embeddedtest.RunVirtual(t, test.name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.SessionTimeout = 6 * time.Second // the broker's minimum
			a := start(t, "a", cfg, nil)
			a.WaitOwned(1)
			test.fault(t, cluster.Fake())
			a.Sees("why", func(e consumer.Event) bool {
				l, ok := e.(consumer.CoordinatorLost)
				return ok && l.Err != nil && strings.Contains(l.Err.Error(), test.want)
			})
		})
	}
}
