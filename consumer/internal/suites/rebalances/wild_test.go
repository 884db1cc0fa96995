package rebalances

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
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
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// These scenarios have broken other clients. Each test's comment describes the
// other client's bug.

// In another client, a rebalance began before the previous one had fetched its
// offsets. Retained partitions were never read, or were assigned twice.
func TestWild01and02SecondRebalanceBeforeOffsetsAreFetched(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{5}})
		release, asked := make(chan struct{}), make(chan struct{}, 100)
		fake := cluster.Fake()
		fake.ControlKey(int16(kmsg.OffsetFetch), func(kmsg.Request) (kmsg.Response, error, bool) {
			asked <- struct{}{}
			fake.SleepControl(func() { <-release })
			return nil, nil, false
		})
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		<-asked
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		b.Sees("a rebalance", func(e consumer.Event) bool { _, ok := e.(consumer.RebalanceEnded); return ok })
		close(release)
		a.WaitOwned(2)
		b.WaitOwned(2)
		apitest.OnceEach(t, 20, a, b)
	})
}

// Another client reported a loss before any assignment when the first join
// failed.
func TestWild03NoLossBeforeAnAssignment(t *testing.T) {
	for code, want := range map[*kerr.Error]error{
		kerr.GroupAuthorizationFailed:  consumer.ErrGroupUnauthorized,
		kerr.InconsistentGroupProtocol: consumer.ErrNoCommonAssignor,
		kerr.InvalidSessionTimeout:     consumer.ErrSession,
		kerr.GroupMaxSizeReached:       consumer.ErrGroupFull,
		kerr.FencedInstanceID:          consumer.ErrFenced,
	} {
		embeddedtest.RunVirtual(t, code.Message, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
			embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{Keys: []kmsg.Key{apitest.KeyFor(t, kmsg.JoinGroup)}, Err: code})
			a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
			if err := a.Result(); !errors.Is(err, want) || !errors.Is(err, sarama.KError(code.Code)) {
				t.Errorf("Run returned %v", err)
			}
			if log := a.Noted(); len(log) > 0 {
				t.Errorf("callbacks %q", log)
			}
		})
	}
}

// Another client reported a loss before any assignment when the member was
// removed during OffsetFetch.
func TestWild03NoLossOfWhatWasNotAnnounced(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		fetching, release := apitest.Hold(cluster.Fake(), kmsg.OffsetFetch)
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RebalanceTimeout = time.Second // the group waits this long for the old member id
		a := start(t, "a", cfg, nil)
		<-fetching
		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{Keys: apitest.Heartbeats, Err: kerr.UnknownMemberID})
		a.Sees("another round", func(e consumer.Event) bool {
			r, ok := e.(consumer.RebalanceBegan)
			return ok && strings.Contains(r.Reason, "does not know the member")
		})
		if log := a.Noted(); len(log) > 0 {
			t.Errorf("callbacks %q", log)
		}
		close(release)
		a.WaitRecords(5)
		if log := a.Noted(); len(log) != 1 {
			t.Errorf("callbacks %q", log)
		}
	})
}

// Another client ran a slow revoke callback twice at once when the context
// ended. Its last commit also used the cancelled context.
func TestWild04and05ContextEndsInARevocation(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.CommitInterval = time.Hour
		revoking, release := make(chan struct{}, 10), make(chan struct{})
		var running atomic.Int32
		cfg.Callbacks = callbacks.Funcs{OnRevoke: func(context.Context, *callbacks.Revocation) error {
			if running.Add(1) > 1 {
				t.Error("two at a time")
			}
			defer running.Add(-1)
			revoking <- struct{}{}
			<-release
			return nil
		}}
		a := start(t, "a", cfg, nil)
		a.WaitRecords(10)
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		<-revoking
		a.Cancel()
		close(release)
		if err := a.Result(); err != nil {
			t.Error(err)
		}
		b.WaitOwned(2)
		for p := range int32(2) {
			embeddedtest.Produce(t, cluster, "orders", p, 1)
		}
		apitest.OnceEach(t, 12, a, b) // no repeats, so member a committed all its records
	})
}

// Another client mixed both protocols when it offered eager and cooperative
// assignors. It read partitions twice or not at all.
func TestWild07and08MixedLists(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{5}})
		both := config(cluster.Addrs(), "g", "orders")
		both.Assignors = []strategy.Assignor{strategy.Cooperative(sticky.Assignor{}), rangeassign.Assignor{}}
		a := start(t, "a", both, nil)
		a.WaitOwned(4)
		eager := config(cluster.Addrs(), "g", "orders")
		eager.Assignors = []strategy.Assignor{rangeassign.Assignor{}}
		b := start(t, "b", eager, nil)
		b.WaitOwned(2)
		a.WaitOwned(2)
		apitest.OnceEach(t, 20, a, b)
		if log := a.Noted(); len(log) != 3 || log[1] != "revoke orders-0 orders-1 orders-2 orders-3" {
			t.Errorf("callbacks %q", log)
		}
	})
}

// In another client, cancelling a commit also cancelled the shared coordinator
// lookup, and heartbeats stopped forever.
func TestWild09ASearchOutlivesTheCommitThatWaitsForIt(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		a := start(t, "a", cfg, nil)
		a.WaitRecords(5)
		fake := cluster.Fake()
		searching, release := apitest.Hold(fake, kmsg.FindCoordinator)
		embeddedtest.Inject(t, fake, kfake.Fault{Keys: apitest.Heartbeats, Err: kerr.NotCoordinator})
		<-searching
		ctx, cancel := context.WithCancel(t.Context())
		result := make(chan error, 1)
		go func() {
			result <- a.Commit(ctx, map[strategy.TopicPartition]callbacks.Offset{{Topic: "orders"}: {Offset: 3}})
		}()
		a.Sees("the search", func(e consumer.Event) bool { _, ok := e.(consumer.CoordinatorLost); return ok })
		cancel()
		if err := <-result; !errors.Is(err, context.Canceled) {
			t.Errorf("the commit returned %v", err)
		}
		close(release)
		a.Sees("the coordinator", func(e consumer.Event) bool { _, ok := e.(consumer.CoordinatorFound); return ok })
		beats := embeddedtest.Inject(t, fake, kfake.Fault{Keys: apitest.Heartbeats, Observe: true, TopLevel: true, Count: -1})
		a.Polls("heartbeats", func() bool { return beats.Hits() > 3 })
		if err := a.Commit(t.Context(), map[strategy.TopicPartition]callbacks.Offset{{Topic: "orders"}: {Offset: 5}}); err != nil {
			t.Error(err)
		}
		if log := a.Noted(); len(log) != 1 {
			t.Errorf("callbacks %q", log)
		}
	})
}

// In another client, a commit that waited for a rebalance ignored cancellation.
func TestWild10CallerGivesACommitUp(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		entered, release := apitest.Hold(cluster.Fake(), kmsg.OffsetCommit)
		a := start(t, "a", cfg, nil)
		a.WaitRecords(5)
		ctx, cancel := context.WithCancel(t.Context())
		result := make(chan error, 1)
		go func() {
			result <- a.Commit(ctx, map[strategy.TopicPartition]callbacks.Offset{{Topic: "orders"}: {Offset: 3}})
		}()
		<-entered
		cancel()
		if err := <-result; !errors.Is(err, context.Canceled) {
			t.Errorf("the commit returned %v", err)
		}
		close(release)
		a.Closes()
	})
}

// Another client kept consuming until the next heartbeat after a commit had
// shown that the member was removed.
func TestWild11CommitSaysThatTheMemberIsOut(t *testing.T) {
	for name, code := range map[string]*kerr.Error{"expired": kerr.UnknownMemberID, "outrun": kerr.IllegalGeneration} {
		if apitest.BrokerAssigns(t) && name == "outrun" {
			continue // only the classic protocol has ILLEGAL_GENERATION
		}
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.HeartbeatInterval, cfg.SessionTimeout = time.Minute, 4*time.Minute
			cfg.Commits = consumer.CommitManual
			a := start(t, "a", cfg, nil)
			a.WaitRecords(5)
			embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: code})
			err := a.Commit(t.Context(), map[strategy.TopicPartition]callbacks.Offset{{Topic: "orders"}: {Offset: 3}})
			if !errors.Is(err, consumer.ErrNotOwned) {
				t.Errorf("the commit returned %v", err)
			}
			a.Wait("the loss", func() bool { return slices.Contains(a.Log, "lost("+name+") orders-0") })
		})
	}
}

// In another client, a late commit of a lower offset rewound the group's
// committed offset.
func TestWild13CommitsOvertakeEachOther(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		a := start(t, "a", cfg, nil)
		a.WaitRecords(10)
		var answers sync.WaitGroup
		for _, offset := range []int64{4, 8, 6, 5} {
			answers.Add(1)
			a.CommitAsync(map[strategy.TopicPartition]callbacks.Offset{{Topic: "orders"}: {Offset: offset}}, func(err error) {
				if err != nil {
					t.Error(err)
				}
				answers.Done()
			})
		}
		answers.Wait()
		a.Closes()
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		b.WaitRecords(2)
		if got := b.Handled()[0]; got != "orders-0@8" {
			t.Errorf("the next member begins with %s", got)
		}
	})
}

// When a revocation interrupted a batch, another client committed the dropped
// records or handled them too late.
func TestWild16and22and23RevocationInABatch(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{10}})
		a := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
		entered, release := make(chan struct{}, 10), make(chan struct{})
		result := make(chan error, 1)
		go func() {
			result <- a.RunBatches(context.WithoutCancel(t.Context()), func(_ context.Context, b *consumer.Batch) error {
				entered <- struct{}{}
				<-release
				for _, m := range b.Messages {
					a.NoteRecord(m.Topic, m.Partition, m.Offset)
				}
				return nil
			})
		}()
		<-entered
		<-entered
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		b.Sees("a rebalance", func(e consumer.Event) bool { _, ok := e.(consumer.RebalanceEnded); return ok })
		close(release)
		b.WaitOwned(1)
		for p := range int32(2) {
			embeddedtest.Produce(t, cluster, "orders", p, 5)
		}
		apitest.OnceEach(t, 30, a, b)
		if err := a.Close(); err != nil {
			t.Error(err)
		}
		<-result
	})
}

// With 256 partitions, another client hung in one of ten deploys if it closed
// during an assignment or revocation.
func TestWild17CloseAtAnyTime(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 256})
		start(t, "stays", config(cluster.Addrs(), "g", "orders"), nil).WaitOwned(256)
		for i := range 12 {
			m := start(t, fmt.Sprint("goes", i), config(cluster.Addrs(), "g", "orders"), nil)
			time.Sleep(time.Duration(i*7) * time.Millisecond) // close each member at a different stage of its join
			m.Closes()
		}
	})
}

// Users of another client mistook the added partitions for the whole
// assignment, and dropped the retained ones.
func TestWild25CallbacksTellTheWholeToo(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
		cfg := config(cluster.Addrs(), "g", "orders")
		mine := map[strategy.TopicPartition]bool{}
		check := func(e callbacks.Event, changed []strategy.TopicPartitions, owned bool) {
			for p := range callbacks.Each(changed) {
				mine[p] = owned
				if !owned {
					delete(mine, p)
				}
			}
			whole := map[strategy.TopicPartition]bool{}
			for p := range callbacks.Each(e.Current) {
				whole[p] = true
			}
			if !reflect.DeepEqual(whole, mine) {
				t.Errorf("has %v, the callback says %v", mine, whole)
			}
		}
		cfg.Callbacks = callbacks.Funcs{
			OnAssign: func(_ context.Context, a *callbacks.Assignment) error { check(a.Event, a.Added, true); return nil },
			OnRevoke: func(_ context.Context, r *callbacks.Revocation) error { check(r.Event, r.Removed, false); return nil },
		}
		a := start(t, "a", cfg, nil)
		a.WaitOwned(4)
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitOwned(2)
		b.WaitOwned(2)
		b.Closes()
		a.WaitOwned(4)
		a.Closes()
	})
}

// In another client, each rebalance ended the consume loop. Restarting the loop
// caused another rebalance, forever.
func TestWild27RebalancesEnd(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 64})
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitOwned(32)
		b.WaitOwned(32)
		before := len(a.Noted()) + len(b.Noted())
		for range 20 { // wait for several heartbeats
			embeddedtest.Produce(t, cluster, "orders", 0, 1)
			time.Sleep(10 * time.Millisecond)
		}
		if now := len(a.Noted()) + len(b.Noted()); now != before {
			t.Errorf("callbacks go on: %q, %q", a.Noted(), b.Noted())
		}
	})
}

// Another client delivered records before announcing the assignment, and
// announced revocations too late.
func TestWild29CallbacksBeforeRecords(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{50}})
		var mu sync.Mutex
		owner := map[int32]string{} // the member that may handle each partition
		configured := func(name string) (consumer.Config, consumer.Handler) {
			cfg := config(cluster.Addrs(), "g", "orders")
			set := func(list []strategy.TopicPartitions, before, after string) {
				mu.Lock()
				defer mu.Unlock()
				for p := range callbacks.Each(list) {
					if owner[p.Partition] != before {
						t.Errorf("%s: partition %d was %q's", name, p.Partition, owner[p.Partition])
					}
					owner[p.Partition] = after
				}
			}
			cfg.Callbacks = callbacks.Funcs{
				OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
					time.Sleep(20 * time.Millisecond)
					set(a.Added, "", name)
					return nil
				},
				OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
					set(r.Removed, name, "")
					time.Sleep(20 * time.Millisecond)
					return nil
				},
			}
			return cfg, func(_ context.Context, m *consumer.Message) error {
				mu.Lock()
				defer mu.Unlock()
				if owner[m.Partition] != name {
					t.Errorf("%s handles a record of partition %d, which is %q's", name, m.Partition, owner[m.Partition])
				}
				return nil
			}
		}
		cfgA, handleA := configured("a")
		a := start(t, "a", cfgA, handleA)
		a.WaitRecords(10)
		cfgB, handleB := configured("b")
		b := start(t, "b", cfgB, handleB)
		b.WaitOwned(1)
		apitest.OnceEach(t, 100, a, b)
		a.Closes()
		b.WaitOwned(2)
	})
}

// In another client, an idle member left the group and so never got partitions
// later.
func TestWild32IdleMembersStay(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		a := start(t, "a", cfg, nil)
		a.WaitRecords(5)
		b := start(t, "b", cfg, nil)
		b.Sees("a rebalance", func(e consumer.Event) bool { _, ok := e.(consumer.RebalanceEnded); return ok })
		time.Sleep(10 * cfg.HeartbeatInterval)
		if err := b.Ready(); err != nil {
			t.Error(err)
		}
		a.Closes()
		b.WaitOwned(1)
	})
}

// Another client silently interrupted handlers at each rebalance, so their work
// was repeated.
func TestWild33DrainsThatTakeTooLongAreTold(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RevokeTimeout, cfg.RebalanceTimeout = 50*time.Millisecond, 10*time.Second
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
		if log := a.Noted(); len(log) != 2 || log[1] != "revoke orders-0" {
			t.Errorf("callbacks %q", log)
		}
		a.Sees("what was cut off", func(e consumer.Event) bool {
			c, ok := e.(consumer.HandlerCancelled)
			return ok && c.Partition == strategy.TopicPartition{Topic: "orders"} && c.Offset == 2 && c.After >= cfg.RevokeTimeout
		})
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		b.WaitRecords(3)
		if got := b.Handled()[0]; got != "orders-0@2" {
			t.Errorf("the next member begins with %s", got)
		}
	})
}
