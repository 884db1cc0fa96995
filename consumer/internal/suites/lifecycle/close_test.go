package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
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
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// Every commit fails until CloseTimeout expires. Close must return ErrUnclean,
// whichever shutdown step notices the timeout first.
func TestCloseSaysWhatItGaveUp(t *testing.T) {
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
				t.Errorf("Close returned %v", err)
			}
		}
	})
}

// A handler delays shutdown while a fetch is waiting. Closing the member's own
// connections must not be reported as a failure.
func TestCloseIsNoTrouble(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{1}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RevokeTimeout = 50 * time.Millisecond
		var logged apitest.Log
		cfg.Logger = slog.New(slog.NewTextHandler(&logged, nil))
		entered, release := make(chan struct{}, 2), make(chan struct{})
		a := start(t, "a", cfg, func(context.Context, *consumer.Message) error {
			entered <- struct{}{}
			<-release
			return nil
		})
		<-entered
		<-entered
		if err := a.CloseResult(); !errors.Is(err, consumer.ErrUnclean) {
			t.Error(err)
		}
		close(release)
		a.Mu.Lock()
		defer a.Mu.Unlock()
		for _, e := range a.Events {
			switch e.(type) {
			case consumer.BrokerTrouble, consumer.ReadTrouble:
				t.Errorf("%T %+v", e, e)
			}
		}
		if strings.Contains(logged.String(), "cannot be read") {
			t.Error(logged.String())
		}
	})
}

// A handler calls Close from a deep call stack.
func TestCloseInDepth(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
		var a *member
		var deep func(left int) error
		deep = func(left int) error {
			if left > 0 {
				return deep(left - 1)
			}
			return a.Close()
		}
		a = newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
		a.StartHandler(func(context.Context, *consumer.Message) error { return deep(1000) })
		if err := a.Result(); err != nil {
			t.Error(err)
		}
	})
}

// closing is an assignor that closes its consumer in the UserData hook.
type closing struct {
	strategy.Assignor
	consumer *atomic.Pointer[member]
}

func (c closing) Name() string                { return "cooperative-closing" }
func (c closing) Protocol() strategy.Protocol { return strategy.ProtocolCooperative }

func (c closing) UserData([]string) ([]byte, error) {
	if m := c.consumer.Load(); m != nil {
		return nil, m.Close()
	}
	return nil, nil
}

// Calling Close from an assignor's hook must not deadlock.
func TestCloseInAnAssignor(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		cfg := config(cluster.Addrs(), "g", "orders")
		var c atomic.Pointer[member]
		cfg.Assignors = []strategy.Assignor{closing{strategy.Cooperative(sticky.Assignor{}), &c}}
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		c.Store(a)
		if err := a.Rejoin("test"); err != nil {
			t.Fatal(err)
		}
		if err := a.Result(); err != nil {
			t.Error(err)
		}
	})
}

// Close must not wait for the callback that calls it, even if a wrapper runs
// the callback on another goroutine.
func TestCloseInComposedCallback(t *testing.T) {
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
		if m.Result() != nil {
			t.Errorf("Run returned %v", m.Result())
		}
	})
}

func TestCloseWhileConnecting(t *testing.T) {
	for name, broker := range map[string]func(testing.TB) string{
		"refused": embeddedtest.Nobody, "silent": embeddedtest.Silent,
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			m := start(t, "a", config([]string{broker(t)}, "g", "orders"), nil)
			time.Sleep(time.Second)
			began := time.Now()
			m.Closes()
			if took := time.Since(began); took > 0 {
				t.Errorf("Close took %v", took)
			}
		})
	}
}

// The coordinator accepts partition 1's offsets only from outside the group. The
// member therefore stores its start after leaving, but never its progress.
func TestCloseReportsAFailedCommitBesideAStoredStart(t *testing.T) {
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
		time.Sleep(time.Second)
		embeddedtest.Produce(t, cluster, "orders", 1, 5)
		apitest.OnceEach(t, 5, a)
		err := a.CloseResult()
		if _, failed := errors.AsType[*callbacks.CommitError](err); !failed {
			t.Errorf("Close = %v, want a CommitError", err)
		}
	})
}

// Shutdown ends the retries of a failing OnAssign, instead of waiting for
// CloseTimeout.
func TestEndWhileAssignIsRetried(t *testing.T) {
	for _, c := range []struct {
		name string
		end  func(*member)
	}{{"Close", func(*member) {}}, {"context", func(m *member) { m.Cancel() }}} {
		embeddedtest.RunVirtual(t, c.name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.RetryAssign, cfg.CloseTimeout = true, 10*embeddedtest.Patience
			tries := make(chan struct{}, 1000)
			cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
				tries <- struct{}{}
				return errors.New("the store is away")
			}}
			a := start(t, "a", cfg, nil)
			<-tries
			<-tries
			c.end(a)
			a.Stop()
			if err := a.Result(); err != nil {
				t.Error(err)
			}
		})
	}
}
