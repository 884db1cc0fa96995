package delivery

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

func countByPartition(batches []*consumer.Batch) map[int32]int {
	counts := map[int32]int{}
	for _, b := range batches {
		counts[b.Partition] += len(b.Messages)
	}
	return counts
}

func offsetsOf(b *consumer.Batch) (offsets []int64) {
	for i := range b.Messages {
		offsets = append(offsets, b.Messages[i].Offset)
	}
	return offsets
}

func TestPollDeliversAndCommitsAllRecords(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{100}})
		a := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))

		for len(a.Handled()) < 300 {
			n := 0
			for _, b := range a.PollOnce(70) {
				n += len(b.Messages)
			}
			if n > 70 {
				t.Errorf("Poll(70) returned %d records, want at most 70", n)
			}
		}
		apitest.InOrder(t, a.Handled())
		if err := a.Ready(); err != nil {
			t.Errorf("Ready() = %v, want nil", err)
		}

		// These calls fail, but do not stop the consumer.
		if _, err := a.Poll(apitest.Cancelled(), 1); !errors.Is(err, context.Canceled) {
			t.Errorf("Poll() with no records left = %v, want context.Canceled", err)
		}
		if err := a.Run(t.Context(), acceptAll); !errors.Is(err, consumer.ErrRan) {
			t.Errorf("Run() after Poll = %v, want ErrRan", err)
		}
		if _, err := a.Poll(t.Context(), 0); err == nil {
			t.Error("Poll(0) succeeded, want an error")
		}

		a.ClosePolled()
		if _, err := a.Poll(t.Context(), 1); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("Poll() after Close = %v, want ErrNotRunning", err)
		}
		want := []string{"assign orders-0 orders-1 orders-2", "revoke orders-0 orders-1 orders-2"}
		if got := a.Noted(); !slices.Equal(got, want) {
			t.Errorf("callbacks = %q, want %q", got, want)
		}

		// Everything was committed, so the next member gets only new records.
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		b.WaitOwned(3)
		if _, err := b.Poll(t.Context(), 1); !errors.Is(err, consumer.ErrRan) {
			t.Errorf("Poll() during Run = %v, want ErrRan", err)
		}
		embeddedtest.Produce(t, cluster, "orders", 1, 1)
		b.WaitRecords(1)
		apitest.ExpectRecords(t, b, "orders-1@100")

		// Poll does not start a consumer that was closed unused.
		unused := newMember(t, "unused", config(cluster.Addrs(), "g", "orders"))
		_ = unused.Close()
		if _, err := unused.Poll(t.Context(), 1); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("first Poll() after Close = %v, want ErrNotRunning", err)
		}
	})
}

// Every Poll returns prefetched records, even if each arrived in its own batch.
func TestPollWithACancelledContextReturnsPrefetchedRecords(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		const records = 50
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		for range records {
			embeddedtest.Produce(t, cluster, "orders", 0, 1)
		}
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Sarama = embeddedtest.NewConfig()
		cfg.Sarama.Consumer.Fetch.Default = 1

		// A fetch at the log's end shows that all records have arrived.
		var fetchedAll atomic.Bool
		cluster.Fake().ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
			cluster.Fake().KeepControl()
			for _, topic := range r.(*kmsg.FetchRequest).Topics {
				for _, p := range topic.Partitions {
					if p.FetchOffset == records {
						fetchedAll.Store(true)
					}
				}
			}
			return nil, nil, false
		})
		m := newPrefetchedMember(t, cfg, records)
		m.Polls("a fetch at the log's end", fetchedAll.Load)

		ctx := t.Context() // the first poll after a pause may have to wait
		for want := range int64(records) {
			batches, err := m.Poll(ctx, 1)
			if err != nil || len(batches) != 1 {
				t.Fatalf("Poll() at offset %d = %d batches, %v, want 1, nil", want, len(batches), err)
			}
			if got := batches[0].Messages[0].Offset; got != want {
				t.Fatalf("Poll() returned offset %d, want %d", got, want)
			}
			ctx = apitest.Cancelled()
		}

		m.GiveBack()
		m.ClosePolled()
		apitest.ExpectResumption(t, cluster, 1, "orders-0@49")
	})
}

func TestPollSharesItsLimitAmongPartitions(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{100, 0, 3, 100}})
		m := newPrefetchedMember(t, config(cluster.Addrs(), "g", "orders"), 203)

		// The large partitions split what the small one leaves.
		got := countByPartition(m.PollOnce(30))
		if got[2] != 3 || got[0]+got[3] != 27 || max(got[0], got[3]) > 14 {
			t.Errorf("Poll(30) by partition = %v, want 3 of partition 2, and 13 and 14 of the large ones", got)
		}

		// They take turns if there is room for only one.
		first := m.PollOnce(1)[0]
		second := m.PollOnce(1)[0]
		if first.Partition == second.Partition {
			t.Errorf("Poll(1) returned partition %d twice, want two different ones", first.Partition)
		}

		const remaining = 200 - 27 - 2
		if got := countByPartition(m.PollOnce(1000)); got[0]+got[3] != remaining {
			t.Errorf("Poll(1000) by partition = %v, want %d of partitions 0 and 3 together", got, remaining)
		}
		apitest.InOrder(t, m.Handled())
	})
}

func TestGiveBackMakesPollReturnTheRecordsAgain(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		m := newPrefetchedMember(t, config(cluster.Addrs(), "g", "orders"), 10)
		steps := []struct {
			name     string
			limit    int
			want     []int64
			giveBack bool
			wantLag  int64
		}{
			{name: "new records", limit: 4, want: []int64{0, 1, 2, 3}, giveBack: true, wantLag: 10},
			{name: "some of them again", limit: 2, want: []int64{0, 1}, giveBack: true, wantLag: 10},
			{name: "more of them again", limit: 3, want: []int64{0, 1, 2}, wantLag: 7},
			{name: "the last of them, in its own batch", limit: 9, want: []int64{3}, wantLag: 6},
			{name: "all other records", limit: 9, want: []int64{4, 5, 6, 7, 8, 9}, giveBack: true, wantLag: 6},
			{name: "all but one again", limit: 5, want: []int64{4, 5, 6, 7, 8}, wantLag: 1},
			{name: "the last record", limit: 1, want: []int64{9}, giveBack: true, wantLag: 1},
		}

		for _, step := range steps {
			if got := offsetsOf(m.PollOnce(step.limit)[0]); !slices.Equal(got, step.want) {
				t.Errorf("%s: Poll(%d) = offsets %v, want %v", step.name, step.limit, got, step.want)
			}
			wantPosition(m, step.want[len(step.want)-1]+1)

			if step.giveBack {
				m.GiveBack()
			} else {
				m.Processed()
			}
			if lag, known := m.Lag(at(0)); !known || lag != step.wantLag {
				t.Errorf("%s: Lag() = %d, %t, want %d, true", step.name, lag, known, step.wantLag)
			}
		}

		m.ClosePolled()
		apitest.ExpectResumption(t, cluster, 1, "orders-0@9")
	})
}

// An offsetCounter is a Sarama interceptor that counts its calls by offset.
type offsetCounter [100]atomic.Int32

func (c *offsetCounter) OnConsume(m *sarama.ConsumerMessage) { c[m.Offset].Add(1) }

func TestInterceptorsSeeARecordOnceDespiteGiveBack(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		var intercepted offsetCounter
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Sarama = embeddedtest.NewConfig()
		cfg.Sarama.Consumer.Interceptors = []sarama.ConsumerInterceptor{&intercepted}
		m := newPrefetchedMember(t, cfg, 10)

		for range 3 {
			m.PollOnce(4)
			m.GiveBack()
		}
		for polled := 0; polled < 10; {
			polled += countByPartition(m.PollOnce(3))[0]
		}
		m.Processed()

		for offset := range 10 {
			if n := intercepted[offset].Load(); n != 1 {
				t.Errorf("OnConsume was called %d times for offset %d, want 1", n, offset)
			}
		}
		m.ClosePolled()
	})
}

func TestRevocationWaitsForHeldRecords(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{10}})
		a := newPrefetchedMember(t, config(cluster.Addrs(), "g", "orders"), 20)
		a.PollOnce(4) // two records of each partition

		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		waitEvent[consumer.RebalanceEnded](b)
		time.Sleep(100 * time.Millisecond) // time for OnRevoke to run too early
		if got := a.Noted(); len(got) != 1 {
			t.Errorf("callbacks while records are held = %q, want only the assignment", got)
		}

		// Once the records are released, the partition moves. No record is lost
		// or repeated.
		a.Processed()
		b.WaitOwned(1)
		b.WaitRecords(8)
		for len(a.Handled()) < 12 {
			a.PollOnce(100)
		}
		apitest.OnceEach(t, 20, a, b)

		a.Processed()
		a.ClosePolled()
	})
}

func TestConcurrentPollIsRefused(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		m := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
		m.PollLoop(1)
		m.WaitOwned(1)

		if _, err := m.Poll(t.Context(), 1); !errors.Is(err, consumer.ErrPolling) {
			t.Errorf("second Poll() = %v, want ErrPolling", err)
		}
		m.Processed() // has no effect while a Poll is running

		// The first caller continues until Stop.
		embeddedtest.Produce(t, cluster, "orders", 0, 3)
		m.WaitRecords(3)
		m.Stop()
		if err := m.Result(); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("Poll() after Stop = %v, want ErrNotRunning", err)
		}
		wantAllCommitted(t, cluster)
	})
}

func TestPollReturnsTheErrorThatStoppedTheConsumer(t *testing.T) {
	embeddedtest.RunVirtual(t, "a callback panics", func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error { panic("no") }}
		m := newMember(t, "a", cfg)

		var panicked *strategy.PanicError
		for range 2 {
			_, err := m.Poll(t.Context(), 1)
			if !errors.Is(err, consumer.ErrNotRunning) || !errors.As(err, &panicked) {
				t.Errorf("Poll() = %v, want ErrNotRunning with a PanicError", err)
			}
		}
		if err := m.Close(); !errors.As(err, &panicked) {
			t.Errorf("Close() = %v, want a PanicError", err)
		}
	})

	embeddedtest.RunVirtual(t, "no broker is reachable", func(t *testing.T) {
		m := newMember(t, "a", config([]string{embeddedtest.Nobody(t)}, "g", "orders"))

		_, err := m.Poll(t.Context(), 1)

		if !errors.Is(err, consumer.ErrNotRunning) || !errorContains(err, "brokers") {
			t.Errorf("Poll() = %v, want ErrNotRunning with a cause about the brokers", err)
		}
	})
}
