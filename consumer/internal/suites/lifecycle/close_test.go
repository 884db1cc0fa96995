package lifecycle

import (
	"context"
	"errors"
	"fmt"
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
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// Every commit fails until CloseTimeout expires. Close must return ErrUnclean,
// whichever shutdown step notices the timeout first.
func TestCloseIsUncleanIfTheLastCommitTimesOut(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.CoordinatorLoadInProgress, Count: -1,
		})

		for i := range 8 {
			cfg := config(cluster.Addrs(), fmt.Sprint("g", i), "orders")
			cfg.CloseTimeout = 150 * time.Millisecond
			a := start(t, "a", cfg, nil)
			a.WaitRecords(5)

			if err := a.CloseResult(); !errors.Is(err, consumer.ErrUnclean) {
				t.Errorf("Close = %v, want ErrUnclean", err)
			}
		}
	})
}

// The coordinator accepts partition 1's offsets only from outside the group.
// The member therefore stores its start after leaving, but never its progress.
func TestCloseReportsAFailedCommitDespiteAStoredStart(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		byMember := func(r kmsg.Request) bool { return r.(*kmsg.OffsetCommitRequest).MemberID != "" }
		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetCommit}, Topic: "orders", Partitions: []int32{1}, When: byMember,
			Err: kerr.UnknownServerError, Count: -1,
		})

		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Start.From = callbacks.FromLatest
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		time.Sleep(time.Second) // the member finds its start before records arrive
		embeddedtest.Produce(t, cluster, "orders", 1, 5)
		apitest.OnceEach(t, 5, a)

		err := a.CloseResult()

		if _, failed := errors.AsType[*callbacks.CommitError](err); !failed {
			t.Errorf("Close = %v, want a CommitError", err)
		}
	})
}

// A handler delays shutdown while a fetch is waiting. Closing the member's own
// connections must not be reported as a failure.
func TestCloseReportsNoConnectionFailure(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{1}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RevokeTimeout = 50 * time.Millisecond
		log := apitest.LogTo(&cfg)
		entered, release := make(chan struct{}, 2), make(chan struct{})
		a := start(t, "a", cfg, func(context.Context, *consumer.Message) error {
			entered <- struct{}{}
			<-release
			return nil
		})
		<-entered
		<-entered

		if err := a.CloseResult(); !errors.Is(err, consumer.ErrUnclean) {
			t.Errorf("Close = %v, want ErrUnclean", err)
		}
		close(release)

		if got := membertest.EventsOf[consumer.BrokerTrouble](a.Member); len(got) > 0 {
			t.Errorf("BrokerTrouble events = %+v, want none", got)
		}
		if got := membertest.EventsOf[consumer.ReadTrouble](a.Member); len(got) > 0 {
			t.Errorf("ReadTrouble events = %+v, want none", got)
		}
		log.HasLines(t, "cannot be read", 0)
		log.HasLines(t, "partition fetch failed", 0)
	})
}

func TestCloseInACallbackOrHandlerDoesNotDeadlock(t *testing.T) {
	for _, caller := range []string{"assign", "revoke", "handler"} {
		embeddedtest.RunVirtual(t, caller, func(t *testing.T) {
			cluster := startCluster(t, oneRecord)
			var m *member
			closeIn := func(place string) error {
				if place != caller {
					return nil
				}
				if err := m.Close(); err != nil {
					t.Errorf("Close = %v, want nil", err)
				}
				return nil
			}

			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Callbacks = callbacks.Funcs{
				OnAssign: func(context.Context, *callbacks.Assignment) error { return closeIn("assign") },
				OnRevoke: func(context.Context, *callbacks.Revocation) error { return closeIn("revoke") },
			}
			m = newMember(t, "a", cfg)

			m.StartHandler(func(context.Context, *consumer.Message) error { return closeIn("handler") })
			if caller == "revoke" {
				m.WaitOwned(1)
				m.Stop()
			}

			expectResult(m, nil)
		})
	}
}

// Close must recognise that a handler calls it, however deep the call stack.
func TestCloseDeepInAHandlerDoesNotDeadlock(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, oneRecord)
		a := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
		var closeAt func(depth int) error
		closeAt = func(depth int) error {
			if depth > 0 {
				return closeAt(depth - 1)
			}
			return a.Close()
		}

		a.StartHandler(func(context.Context, *consumer.Message) error { return closeAt(1000) })

		expectResult(a, nil)
	})
}

// A closingAssignor closes its member, once it has one, in the UserData hook.
type closingAssignor struct {
	strategy.Assignor
	member atomic.Pointer[member]
}

func (*closingAssignor) Name() string                { return "cooperative-closing" }
func (*closingAssignor) Protocol() strategy.Protocol { return strategy.ProtocolCooperative }

func (a *closingAssignor) UserData([]string) ([]byte, error) {
	if m := a.member.Load(); m != nil {
		return nil, m.Close()
	}
	return nil, nil
}

func TestCloseInAnAssignorHookDoesNotDeadlock(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		assignor := &closingAssignor{Assignor: strategy.Cooperative(sticky.Assignor{})}
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Assignors = []strategy.Assignor{assignor}
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)

		assignor.member.Store(a)
		if err := a.Rejoin("test"); err != nil {
			t.Fatal(err)
		}

		expectResult(a, nil)
	})
}

// Close must not wait for the callback that calls it, even if a wrapper runs
// the callback on another goroutine.
func TestCloseInAWrappedCallbackDoesNotDeadlock(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		cfg := config(cluster.Addrs(), "g", "orders")
		var m *member
		cfg.Callbacks = callbacks.Chain(callbacks.Timeout(&callbacks.PartitionState[int]{
			Load: func(context.Context, *callbacks.Assignment, strategy.TopicPartition) (int, error) {
				apitest.TakesAtMost(t, time.Second, "Close", func() { _ = m.Close() })
				return 0, nil
			},
		}, 0))
		m = newMember(t, "a", cfg)

		m.StartHandler(nil)

		expectResult(m, nil)
	})
}

// unreachableBrokers holds functions that return a broker's address.
var unreachableBrokers = map[string]func(testing.TB) string{
	"refused": embeddedtest.Nobody,
	"silent":  embeddedtest.Silent,
}

func TestCloseWhileConnectingReturnsAtOnce(t *testing.T) {
	for name, broker := range unreachableBrokers {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			m := start(t, "a", config([]string{broker(t)}, "g", "orders"), nil)
			time.Sleep(time.Second)

			apitest.TakesAtMost(t, 0, "Close", m.Closes)
		})
	}
}

func TestReaderCloseWhileConnectingReturnsAtOnce(t *testing.T) {
	for name, broker := range unreachableBrokers {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cfg := apitest.ReaderConfig([]string{broker(t)}, consumer.Range{Topic: "orders"})
			reader := apitest.Read(t, cfg, nil)
			time.Sleep(time.Second)

			apitest.TakesAtMost(t, 0, "Close", func() {
				if err := reader.Close(); err != nil {
					t.Errorf("Close = %v, want nil", err)
				}
			})
		})
	}
}

// CloseTimeout is longer than the test waits, so shutdown must not rely on it.
func TestShutdownEndsTheRetriesOfOnAssign(t *testing.T) {
	for name, cancelFirst := range map[string]bool{"Close": false, "context": true} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.RetryAssign = true
			cfg.CloseTimeout = 10 * embeddedtest.Patience
			attempts := make(chan struct{}, 1000)
			cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
				attempts <- struct{}{}
				return errors.New("the store is unavailable")
			}}
			a := start(t, "a", cfg, nil)
			<-attempts
			<-attempts

			if cancelFirst {
				a.Cancel()
			}
			a.Stop()

			expectResult(a, nil)
		})
	}
}
