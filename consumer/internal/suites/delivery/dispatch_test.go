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

// Close lets the handler finish the record in flight, but not the prefetched
// ones.
func TestStopIsAfterTheRecordInWork(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		entered, release := make(chan struct{}), make(chan struct{})
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), func(ctx context.Context, m *consumer.Message) error {
			if m.Offset == 2 {
				close(entered)
				<-release
			}
			return ctx.Err()
		})
		<-entered
		a.Stop()
		a.Polls("its end to begin", func() bool { return a.Stats().State == "leaving" })
		close(release)
		if err := a.CloseResult(); err != nil {
			t.Error(err)
		}
		if got := a.Handled(); len(got) != 3 {
			t.Errorf("handled %q; want three records", got)
		}
		apitest.ExpectNextMemberBegins(t, cluster, "orders-0@3")
	})
}

// TestRetryIsCutShort closes a member during the backoff before a retry.
func TestRetryIsCutShort(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Failure = consumer.FailurePolicy{Retries: -1, Backoff: time.Hour, MaxBackoff: time.Hour}
		a := start(t, "a", cfg, func(_ context.Context, m *consumer.Message) error {
			if m.Offset == 3 {
				return errors.New("broken")
			}
			return nil
		})
		a.Sees("the failure", func(e consumer.Event) bool {
			f, ok := e.(consumer.HandlerFailed)
			return ok && f.Next == "retry"
		})
		if err := a.CloseResult(); err != nil {
			t.Error(err)
		}
		apitest.ExpectNextMemberBegins(t, cluster, "orders-0@3")
	})
}

// A failed record counts as processed only if DeadLetter stores it.
func TestDeadLetter(t *testing.T) {
	broken, full := errors.New("broken"), errors.New("full")
	fails := func(_ context.Context, m *consumer.Message) error {
		if m.Offset == 3 {
			return broken
		}
		return nil
	}
	embeddedtest.RunVirtual(t, "refused", func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Failure.DeadLetter = func(context.Context, *consumer.Message, error) error { return full }
		a := start(t, "a", cfg, fails)
		a.Wait("the end, or what is behind the record", func() bool { return len(a.Log) > 1 || len(a.Records) > 3 })
		if err := a.CloseResult(); !errors.Is(err, broken) || !errors.Is(err, full) {
			t.Errorf("Run returned %v", err)
		}
		apitest.ExpectNextMemberBegins(t, cluster, "orders-0@3")
	})
	embeddedtest.RunVirtual(t, "cut short", func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		storing := make(chan struct{})
		cfg.Failure.DeadLetter = func(ctx context.Context, _ *consumer.Message, _ error) error {
			close(storing)
			<-ctx.Done()
			return ctx.Err()
		}
		a := start(t, "a", cfg, fails)
		<-storing
		a.Cancel()
		if err := a.Result(); err != nil {
			t.Error(err)
		}
		apitest.ExpectNextMemberBegins(t, cluster, "orders-0@3")
	})
}

// A partition moves away and returns while its abandoned handler is still
// running.
func TestComesBackWhileItsHandlerWorks(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{1}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RevokeTimeout = 50 * time.Millisecond
		var working [2]atomic.Int32
		entered, release := make(chan struct{}, 10), make(chan struct{})
		a := start(t, "a", cfg, func(_ context.Context, m *consumer.Message) error {
			if working[m.Partition].Add(1) > 1 {
				t.Errorf("two handlers work on partition %d", m.Partition)
			}
			defer working[m.Partition].Add(-1)
			entered <- struct{}{}
			<-release
			return nil
		})
		<-entered
		<-entered
		manual := config(cluster.Addrs(), "g", "orders") // member b commits nothing, so the record is redelivered
		manual.Commits = consumer.CommitManual
		b := start(t, "b", manual, nil)
		b.WaitOwned(1)
		moved := strings.TrimPrefix(b.Noted()[0], "assign ")
		if err := b.CloseResult(); err != nil {
			t.Error(err)
		}
		a.Wait("the partition", func() bool {
			return slices.Index(a.Log, "lost(undrained) "+moved) >= 0 && a.Held[moved] == 1
		})
		time.Sleep(100 * time.Millisecond) // time for a second handler to start too early
		close(release)
		a.Wait("its record, once more", func() bool {
			n := 0
			for _, r := range a.Records {
				if r == moved+"@0" {
					n++
				}
			}
			return n == 2
		})
	})
}
