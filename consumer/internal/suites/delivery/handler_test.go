package delivery

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// The handler finishes the record in flight, but gets no prefetched one.
func TestStopFinishesOnlyTheRecordInFlight(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		entered, release := make(chan struct{}), make(chan struct{})
		a := start(t, "a", cfg, func(ctx context.Context, m *consumer.Message) error {
			if m.Offset == 2 {
				close(entered)
				<-release
			}
			return ctx.Err()
		})
		<-entered

		a.Stop()
		a.Polls("the start of shutdown", func() bool { return a.Stats().State == "leaving" })
		close(release)
		a.Closes()

		if got := a.Handled(); len(got) != 3 {
			t.Errorf("handled %q, want 3 records", got)
		}
		apitest.ExpectResumption(t, cluster, 1, "orders-0@3")
	})
}

func TestCloseInterruptsTheBackoffOfARetry(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Failure = consumer.FailurePolicy{Retries: -1, Backoff: time.Hour, MaxBackoff: time.Hour}
		a := start(t, "a", cfg, failAt(3))
		a.Sees("a failure that will be retried", func(e consumer.Event) bool {
			failed, ok := e.(consumer.HandlerFailed)
			return ok && failed.Next == "retry"
		})

		a.Closes()

		apitest.ExpectResumption(t, cluster, 1, "orders-0@3")
	})
}

func TestFailedRecordIsNotCommittedUnlessDeadLetterStoresIt(t *testing.T) {
	embeddedtest.RunVirtual(t, "DeadLetter fails", func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		errFull := errors.New("full")
		cfg.Failure.DeadLetter = func(context.Context, *consumer.Message, error) error { return errFull }

		a := start(t, "a", cfg, failAt(3))
		a.Wait("shutdown, or a record after the bad one", func() bool { return len(a.Log) > 1 || len(a.Records) > 3 })

		if err := a.CloseResult(); !errors.Is(err, errBadRecord) || !errors.Is(err, errFull) {
			t.Errorf("Run() = %v, want both %q and %q", err, errBadRecord, errFull)
		}
		apitest.ExpectResumption(t, cluster, 1, "orders-0@3")
	})

	embeddedtest.RunVirtual(t, "DeadLetter is cancelled", func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		storing := make(chan struct{})
		cfg.Failure.DeadLetter = func(ctx context.Context, _ *consumer.Message, _ error) error {
			close(storing)
			<-ctx.Done()
			return ctx.Err()
		}
		a := start(t, "a", cfg, failAt(3))
		<-storing

		a.Cancel()

		if err := a.Result(); err != nil {
			t.Errorf("Run() = %v, want nil", err)
		}
		apitest.ExpectResumption(t, cluster, 1, "orders-0@3")
	})
}

// A partition moves away and returns while its abandoned handler is still
// running.
func TestReassignedPartitionWaitsForItsOldHandler(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{1}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RevokeTimeout = 50 * time.Millisecond
		var running [2]atomic.Int32
		entered, release := make(chan struct{}, 10), make(chan struct{})
		a := start(t, "a", cfg, func(_ context.Context, m *consumer.Message) error {
			if n := running[m.Partition].Add(1); n > 1 {
				t.Errorf("%d handlers run for partition %d, want 1", n, m.Partition)
			}
			defer running[m.Partition].Add(-1)
			entered <- struct{}{}
			<-release
			return nil
		})
		<-entered
		<-entered

		// Member b takes a partition and leaves. It commits nothing, so the
		// record is redelivered.
		manual := config(cluster.Addrs(), "g", "orders")
		manual.Commits = consumer.CommitManual
		b := start(t, "b", manual, nil)
		b.WaitOwned(1)
		moved := strings.TrimPrefix(b.Noted()[0], "assign ")
		b.Closes()
		a.Wait("the loss and return of "+moved, func() bool {
			return slices.Contains(a.Log, "lost(undrained) "+moved) && a.Held[moved] == 1
		})

		time.Sleep(100 * time.Millisecond) // time for a second handler to start too early
		close(release)

		// The returned partition's only record is handled a second time.
		a.Wait("the second delivery of "+moved+"@0", func() bool { return countPrefix(a.Records, moved+"@0") == 2 })
	})
}
