package rebalances

import (
	"context"
	"errors"
	"maps"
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
	"github.com/assignkit/assignkit/strategy"
)

// Applications set up a partition's state in OnAssign and drop it in OnRevoke,
// so records must arrive only between the two.
func TestRecordsArriveOnlyBetweenOnAssignAndOnRevoke(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{50}})
		var mu sync.Mutex
		owner := map[int32]string{} // the member that may handle each partition
		transfer := func(list []strategy.TopicPartitions, from, to string) {
			mu.Lock()
			defer mu.Unlock()
			for p := range callbacks.Each(list) {
				if got := owner[p.Partition]; got != from {
					t.Errorf("owner of partition %d before its move to %q = %q, want %q", p.Partition, to, got, from)
				}
				owner[p.Partition] = to
			}
		}

		// The sleeps give a record time to arrive too early or too late.
		join := func(name string) *member {
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Callbacks = callbacks.Funcs{
				OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
					time.Sleep(20 * time.Millisecond)
					transfer(a.Added, "", name)
					return nil
				},
				OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
					transfer(r.Removed, name, "")
					time.Sleep(20 * time.Millisecond)
					return nil
				},
			}
			return start(t, name, cfg, func(_ context.Context, m *consumer.Message) error {
				mu.Lock()
				defer mu.Unlock()
				if got := owner[m.Partition]; got != name {
					t.Errorf("owner of partition %d during a handler = %q, want %q", m.Partition, got, name)
				}
				return nil
			})
		}

		a := join("a")
		a.WaitRecords(10)
		b := join("b")
		b.WaitOwned(1)
		apitest.OnceEach(t, 100, a, b)

		a.Closes()
		b.WaitOwned(2)
	})
}

// An application that mistook Added for the whole assignment would drop its
// retained partitions. Current lists them all.
func TestCallbacksListAllOwnedPartitions(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
		owned := map[strategy.TopicPartition]bool{}
		expectCurrent := func(e callbacks.Event) {
			current := map[strategy.TopicPartition]bool{}
			for p := range callbacks.Each(e.Current) {
				current[p] = true
			}
			if !maps.Equal(current, owned) {
				t.Errorf("Current = %v, want %v", current, owned)
			}
		}

		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Callbacks = callbacks.Funcs{
			OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
				for p := range callbacks.Each(a.Added) {
					owned[p] = true
				}
				expectCurrent(a.Event)
				return nil
			},
			OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
				for p := range callbacks.Each(r.Removed) {
					delete(owned, p)
				}
				expectCurrent(r.Event)
				return nil
			},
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

// The member is removed from its group during an OnRevoke that is slow to
// notice its cancelled context.
func TestOnLostWaitsForARunningOnRevoke(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		var running atomic.Int32
		enter := func() (leave func()) {
			if n := running.Add(1); n > 1 {
				t.Errorf("%d callbacks run at once, want 1", n)
			}
			return func() { running.Add(-1) }
		}

		var once sync.Once
		revoking := make(chan struct{})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RebalanceTimeout = 5 * time.Second // the group waits this long for the old member id
		cfg.Callbacks = callbacks.Funcs{
			OnRevoke: func(ctx context.Context, _ *callbacks.Revocation) error {
				defer enter()()
				once.Do(func() {
					close(revoking)
					<-ctx.Done()
					time.Sleep(100 * time.Millisecond) // time for another callback to overlap by mistake
				})
				return nil
			},
			OnLost: func(context.Context, *callbacks.Loss) error {
				defer enter()()
				return nil
			},
		}
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)

		start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		<-revoking
		removeFromGroup(cluster, a)

		a.Wait("the loss of the other partition", func() bool {
			return len(a.Log) > 2 && strings.HasPrefix(a.Log[2], "lost")
		})
	})
}

// Run's context is cancelled during a slow OnRevoke. The final OnRevoke must
// wait its turn, and the final commit must not use the cancelled context.
func TestCancellationDuringOnRevokeStillCommits(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
		revoking, release := make(chan struct{}, 10), make(chan struct{})
		var running atomic.Int32
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.CommitInterval = time.Hour
		cfg.Callbacks = callbacks.Funcs{OnRevoke: func(context.Context, *callbacks.Revocation) error {
			if n := running.Add(1); n > 1 {
				t.Errorf("%d calls of OnRevoke run at once, want 1", n)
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
			t.Errorf("Run = %v, want nil", err)
		}

		// Member b would repeat any record that member a had not committed.
		b.WaitOwned(2)
		produceToEach(t, cluster, 2, 1)
		apitest.OnceEach(t, 12, a, b)
	})
}

// OnRevoke ignores its context and never returns.
func TestShutdownAbandonsABlockedOnRevoke(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		release := make(chan struct{})
		defer close(release)
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.CloseTimeout = 500 * time.Millisecond
		cfg.Callbacks = callbacks.Funcs{OnRevoke: func(context.Context, *callbacks.Revocation) error {
			<-release
			return nil
		}}
		a := start(t, "a", cfg, nil)
		a.WaitOwned(1)

		a.Stop()

		a.Sees("the timeout of OnRevoke", func(e consumer.Event) bool {
			c, ok := e.(consumer.CallbackReturned)
			return ok && c.Callback == "revoke" && errors.Is(c.Err, callbacks.ErrTimeout)
		})
		_ = a.Result() // fails the test unless Run returns
	})
}

// A member that never had an assignment has nothing to lose.
func TestRefusedFirstJoinCallsNoCallback(t *testing.T) {
	refusals := map[*kerr.Error]error{
		kerr.GroupAuthorizationFailed:  consumer.ErrGroupUnauthorized,
		kerr.InconsistentGroupProtocol: consumer.ErrNoCommonAssignor,
		kerr.InvalidSessionTimeout:     consumer.ErrSession,
		kerr.GroupMaxSizeReached:       consumer.ErrGroupFull,
		kerr.FencedInstanceID:          consumer.ErrFenced,
	}

	for code, want := range refusals {
		embeddedtest.RunVirtual(t, code.Message, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
			join := apitest.KeyFor(t, kmsg.JoinGroup)
			embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{Keys: []kmsg.Key{join}, Err: code})

			a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
			err := a.Result()

			if !errors.Is(err, want) || !errors.Is(err, sarama.KError(code.Code)) {
				t.Errorf("Run = %v, want %v with the code %s", err, want, code.Message)
			}
			expectCallbacks(a, 0)
		})
	}
}

// The member is removed from its group during OffsetFetch, which precedes
// OnAssign.
func TestNoOnLostBeforeOnAssign(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		fetching, release := apitest.Hold(cluster.Fake(), kmsg.OffsetFetch)
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RebalanceTimeout = time.Second // the group waits this long for the old member id
		a := start(t, "a", cfg, nil)
		<-fetching

		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{Keys: apitest.Heartbeats, Err: kerr.UnknownMemberID})
		a.Sees("another rebalance", func(e consumer.Event) bool {
			r, ok := e.(consumer.RebalanceBegan)
			return ok && strings.Contains(r.Reason, "does not know the member")
		})
		expectCallbacks(a, 0)

		close(release)
		a.WaitRecords(5)
		expectCallbacks(a, 1)
	})
}
