package delivery

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

// eagerConfig returns a configuration for the eager protocol, in which every
// rebalance revokes all partitions.
func eagerConfig(cluster *embedded.Cluster) consumer.Config {
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.Assignors = []strategy.Assignor{roundrobin.Assignor{}}
	return cfg
}

// reassign makes an eager member give up its only partition and get it again.
func reassign(m *member) {
	m.T.Helper()
	before := countPrefix(m.Noted(), "assign ")

	if err := m.Rejoin("to have it back"); err != nil {
		m.T.Fatal(err)
	}

	m.Wait("the next assignment", func() bool { return countPrefix(m.Log, "assign ") > before })
	m.Polls("the partition to be read", func() bool { return len(m.Stats().Partitions) == 1 })
}

// waitLag waits until a member reports the given lag for a partition of orders.
func waitLag(m *member, partition int32, want int64) {
	m.T.Helper()
	m.Polls(fmt.Sprint("a lag of ", want), func() bool {
		lag, known := m.Lag(at(partition))
		return known && lag == want
	})
}

func TestPauseHoldsRecordsUntilResume(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{10}})
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitRecords(20)

		// A call that fails for one partition pauses none.
		wantNotOwned(t, "Pause", a.Pause(at(0), at(7)))
		embeddedtest.Produce(t, cluster, "orders", 0, 10)
		a.WaitRecords(30)

		// Partition 0 is paused twice. It is still prefetched, but only
		// partition 1 is delivered.
		for range 2 {
			if err := a.Pause(at(0)); err != nil {
				t.Fatal(err)
			}
		}
		for range 10 {
			embeddedtest.Produce(t, cluster, "orders", 0, 1)
			embeddedtest.Produce(t, cluster, "orders", 1, 1)
		}
		a.WaitRecords(40)
		waitLag(a, 0, 10)
		if got := a.Handled(); len(got) != 40 || slices.Contains(got, "orders-0@20") {
			t.Errorf("handled %q, want 40 records without orders-0@20", got)
		}
		if err := a.Ready(); err != nil {
			t.Errorf("Ready() = %v, want nil", err)
		}
		wantPosition(a, 20)

		// The pause outlasts a rebalance in which the member keeps the
		// partition.
		if err := a.Rejoin("to see that the pause stays"); err != nil {
			t.Fatal(err)
		}
		a.Wait("a second rebalance", func() bool { return len(a.RebalancesEnded()) > 1 })
		time.Sleep(50 * time.Millisecond) // time for the pause to be dropped by mistake
		if got := len(a.Handled()); got != 40 {
			t.Errorf("%d records were handled after the rebalance, want 40", got)
		}

		// One Resume is enough, and it may name a partition that is not paused.
		if err := a.Resume(at(0), at(1)); err != nil {
			t.Fatal(err)
		}
		a.WaitRecords(50)
		apitest.InOrder(t, a.Handled())

		// A pause does not block shutdown.
		if err := a.Pause(at(0), at(1)); err != nil {
			t.Errorf("Pause() = %v, want nil", err)
		}
		a.Closes()
		if err := a.Pause(at(0)); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("Pause() after Close = %v, want ErrNotRunning", err)
		}
	})
}

func TestPauseHoldsARetryAndPrefetchedRecords(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.StuckAfter = 100 * time.Millisecond
		cfg.Failure = consumer.FailurePolicy{Retries: -1, Backoff: time.Millisecond, MaxBackoff: time.Millisecond}
		entered, release := make(chan struct{}), make(chan struct{})
		var failed atomic.Bool
		a := start(t, "a", cfg, func(_ context.Context, m *consumer.Message) error {
			if m.Offset == 2 && failed.CompareAndSwap(false, true) {
				close(entered)
				<-release
				return errors.New("not yet")
			}
			return nil
		})
		<-entered

		// The record in flight fails after the pause has begun.
		if err := a.Pause(at(0)); err != nil {
			t.Fatal(err)
		}
		close(release)
		waitEvent[consumer.HandlerFailed](a)
		time.Sleep(2 * cfg.StuckAfter) // time for a wrong retry or a false HandlerStuck

		if got := a.Handled(); len(got) != 2 {
			t.Errorf("handled %q, want 2 records", got)
		}
		a.BecomesReady()

		if err := a.Resume(at(0)); err != nil {
			t.Fatal(err)
		}
		a.WaitRecords(10)
		apitest.InOrder(t, a.Handled())
	})
}

func TestPauseDoesNotMoveWithThePartition(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitRecords(1)
		if err := a.Pause(at(0)); err != nil {
			t.Fatal(err)
		}

		// The paused partition moves to b.
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		waitEvent[consumer.RebalanceEnded](b)
		go func() { _ = a.Drain(context.WithoutCancel(t.Context())) }()
		b.WaitOwned(1)
		a.WaitOwned(0)
		wantNotOwned(t, "Pause", a.Pause(at(0)))

		// It moves on to c, which gets its records.
		c := start(t, "c", config(cluster.Addrs(), "g", "orders"), nil)
		b.Closes()
		c.WaitOwned(1)
		embeddedtest.Produce(t, cluster, "orders", 0, 1)
		c.WaitRecords(1)
	})
}

// A pause ends when the partition is revoked, even if the same member gets it
// back.
func TestRevocationEndsAPause(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
		a := start(t, "a", eagerConfig(cluster), nil)
		a.WaitRecords(1)
		if err := a.Pause(at(0)); err != nil {
			t.Fatal(err)
		}

		reassign(a)
		embeddedtest.Produce(t, cluster, "orders", 0, 1)

		a.WaitRecords(2)
	})
}

func TestPauseInOnAssignHoldsTheFirstRecord(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
		var a *member
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Callbacks = callbacks.Funcs{
			OnAssign: func(context.Context, *callbacks.Assignment) error { return a.Pause(at(1)) },
		}
		a = newMember(t, "a", cfg)

		a.StartHandler(nil)
		a.WaitRecords(5)
		waitLag(a, 1, 5)

		if got := a.Handled(); len(got) != 5 || slices.Contains(got, "orders-1@0") {
			t.Errorf("handled %q, want only the 5 records of orders-0", got)
		}

		if err := a.Resume(at(1)); err != nil {
			t.Fatal(err)
		}
		a.WaitRecords(10)
	})
}

// A blockingLog blocks the event loop at the first log line that contains a
// text.
type blockingLog struct {
	text             string
	blocked, release chan struct{}
	once             sync.Once
}

func newBlockingLog(text string) *blockingLog {
	return &blockingLog{text: text, blocked: make(chan struct{}), release: make(chan struct{})}
}

func (l *blockingLog) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(l.text)) {
		l.once.Do(func() {
			close(l.blocked)
			<-l.release
		})
	}
	return len(line), nil
}

// Run's context ends while a partition is paused, and the event loop is slow to
// notice. Unhandled records, including one that awaits a retry, must not count
// as processed.
func TestShutdownDoesNotCommitPausedRecords(t *testing.T) {
	tests := map[string]struct {
		batches    bool
		handlerErr error
		wantNext   int64
	}{
		"after a record":        {wantNext: 1},
		"after a batch":         {batches: true, wantNext: 400},
		"after a failed record": {handlerErr: errBadRecord},
		"after a failed batch":  {batches: true, handlerErr: errBadRecord},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{500}})
			const reason = "to block the event loop"
			log := newBlockingLog(reason)
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
			cfg.Failure = consumer.FailurePolicy{Retries: -1, Backoff: time.Millisecond}
			a := newMember(t, "a", cfg)

			// The handler pauses the partition. A second call would panic.
			called := make(chan struct{})
			handle := func() error {
				defer close(called)
				return errors.Join(a.Pause(at(0)), test.handlerErr)
			}
			a.Start(func(ctx context.Context) error {
				if test.batches {
					return a.RunBatches(ctx, func(context.Context, *consumer.Batch) error { return handle() })
				}
				return a.Run(ctx, func(context.Context, *consumer.Message) error { return handle() })
			})
			<-called
			if test.handlerErr != nil {
				waitEvent[consumer.HandlerFailed](a)
			}
			waitPosition(a, test.wantNext)

			// The event loop blocks when it logs the reason for the rebalance.
			if err := a.Rejoin(reason); err != nil {
				t.Fatal(err)
			}
			<-log.blocked
			time.Sleep(20 * time.Millisecond) // let the partition's goroutine start waiting for Resume
			a.Cancel()
			time.Sleep(20 * time.Millisecond) // time for the partition to continue by mistake
			close(log.release)

			if err := a.Result(); err != nil {
				t.Errorf("Run() = %v, want nil", err)
			}
			embeddedtest.Produce(t, cluster, "orders", 0, 1) // so that the next member always gets a record
			apitest.ExpectResumption(t, cluster, 1, fmt.Sprintf("orders-0@%d", test.wantNext))
		})
	}
}
