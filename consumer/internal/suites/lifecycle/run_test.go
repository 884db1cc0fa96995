package lifecycle

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

func TestRunHandlesAndCommitsEveryRecord(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{100}})

		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitRecords(300)
		apitest.InOrder(t, a.Handled())
		expectReady(a)

		a.Closes()
		want := []string{"assign orders-0 orders-1 orders-2", "revoke orders-0 orders-1 orders-2"}
		if got := a.Noted(); !slices.Equal(got, want) {
			t.Errorf("callbacks = %q, want %q", got, want)
		}
		if err := a.Run(t.Context(), acceptRecord); !errors.Is(err, consumer.ErrRan) {
			t.Errorf("a second Run = %v, want ErrRan", err)
		}

		// The next member resumes where the first one stopped.
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		b.WaitOwned(3)
		embeddedtest.Produce(t, cluster, "orders", 1, 1)
		b.WaitRecords(1)
		apitest.ExpectRecords(t, b, "orders-1@100")
	})
}

func TestRunBatchesHandlesEveryRecord(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{100}})
		m := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
		var total atomic.Int64
		handle := func(_ context.Context, b *consumer.Batch) error {
			if b.Topic != "orders" || len(b.Messages) == 0 || b.Messages[0].Topic != "orders" {
				t.Errorf("a batch of %s has the messages %v, want some, all of orders", b.Topic, b.Messages)
			}
			if total.Add(int64(len(b.Messages))) == 100 {
				go m.Stop()
			}
			return nil
		}

		err := m.RunBatches(t.Context(), handle)

		if err != nil {
			t.Errorf("RunBatches = %v, want nil", err)
		}
		if n := total.Load(); n != 100 {
			t.Errorf("%d records were handled, want 100", n)
		}
	})
}

// Another goroutine calls the consumer's methods before and while it connects.
func TestMethodsAreSafeWhileRunStarts(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
	m := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
	stop, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case <-stop:
				return
			default:
				_ = m.Ready()
				_ = m.Owned()
				_ = m.Rejoin("asked")
				m.CommitAsync(apitest.OffsetAt(0), nil)
			}
		}
	}()

	m.StartHandler(nil)
	m.WaitOwned(1)

	close(stop)
	<-done
	m.Closes()
}

func TestManualCommitsDecideWhereTheGroupResumes(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		a := newMember(t, "a", cfg)

		async := make(chan error, 1)
		a.StartHandler(func(ctx context.Context, m *consumer.Message) error {
			switch m.Offset {
			case 4:
				return m.Commit(ctx)
			case 6:
				offsets := map[strategy.TopicPartition]callbacks.Offset{m.At(): {Offset: 6}}
				a.CommitAsync(offsets, func(err error) { async <- err })
			}
			return nil
		})
		a.WaitRecords(10)
		if err := <-async; err != nil {
			t.Errorf("CommitAsync = %v, want nil", err)
		}

		// Partition 7 is not owned, and the lower offset 5 changes nothing.
		offsets := map[strategy.TopicPartition]callbacks.Offset{at(7): {Offset: 1}, at(0): {Offset: 5}}
		err := a.Commit(t.Context(), offsets)
		failure, ok := errors.AsType[*callbacks.CommitError](err)
		if !ok || len(failure.Failed) != 1 || !errors.Is(err, consumer.ErrNotOwned) {
			t.Errorf("Commit = %v, want a CommitError with ErrNotOwned for one partition", err)
		}

		a.Closes()
		if err := a.Commit(t.Context(), nil); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("Commit after Run = %v, want ErrNotRunning", err)
		}
		apitest.ExpectResumption(t, cluster, 4, "orders-0@6")
	})
}

// The topic is read from its beginning, although Start is latest.
func TestRunReadsATopicThatIsCreatedLater(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, oneRecord)
		cfg := config(cluster.Addrs(), "g", "orders", "later")
		cfg.Start.From = callbacks.FromLatest
		a := start(t, "a", cfg, nil)
		a.Sees("TopicMissing", func(e consumer.Event) bool { return e == consumer.TopicMissing{Topic: "later"} })
		a.WaitOwned(1)

		later := embedded.Topic{Name: "later", Partitions: 2, Records: []int{5}}
		if err := cluster.Create(t.Context(), later); err != nil {
			t.Fatal(err)
		}

		a.WaitOwned(3)
		a.WaitRecords(10)
	})
}
