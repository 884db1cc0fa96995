package delivery

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

var (
	earliest = apitest.Earliest
	latest   = callbacks.Start{From: callbacks.FromLatest}
	now      = apitest.Now
)

// told reports whether the reader has emitted an event of type E that matches
// the predicate.
func told[E consumer.Event](r *apitest.Reading, is func(E) bool) bool {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	return slices.ContainsFunc(r.Events, func(e consumer.Event) bool {
		of, ok := e.(E)
		return ok && is(of)
	})
}

// timed appends one record to a partition for each of the timestamps.
func timed(t *testing.T, c *embedded.Cluster, topic string, partition int32, times ...time.Time) {
	t.Helper()
	for _, at := range times {
		embeddedtest.Send(t, c.Addrs(), c.Config("shop"), &sarama.ProducerMessage{
			Topic: topic, Partition: partition, Value: sarama.StringEncoder("value"), Timestamp: at,
		})
	}
}

func TestReaderBounds(t *testing.T) {
	minute := func(n int) time.Time { return time.Date(2026, 1, 31, 12, n, 0, 0, time.UTC) }
	for _, test := range []struct {
		name        string
		from        callbacks.Start
		to          consumer.End
		first, last int64
	}{
		{"all", callbacks.Start{}, now, 0, 10},
		{"earliest", earliest, now, 0, 10},
		{"offsets", apitest.FromOffset(3), apitest.ToOffset(7), 3, 7},
		{"one offset", apitest.FromOffset(3), apitest.ToOffset(4), 3, 4},
		{"no offset", apitest.FromOffset(3), apitest.ToOffset(3), 3, 3},
		{"to the end", apitest.FromOffset(3), apitest.ToOffset(10), 3, 10},
		{"from the end", apitest.FromOffset(10), now, 10, 10},
		{"times", apitest.FromTime(minute(2)), apitest.ToTime(minute(5)), 2, 5},
		{"between times", apitest.FromTime(minute(2).Add(time.Second)), apitest.ToTime(minute(4).Add(time.Second)), 3, 5},
		{"after all", apitest.FromTime(minute(30)), now, 10, 10},
		{"before all", earliest, apitest.ToTime(time.Unix(1, 0)), 0, 0},
		{"to a time after all", apitest.FromOffset(8), apitest.ToTime(minute(30)), 8, 10},
		{"offset to time", apitest.FromOffset(8), apitest.ToTime(minute(2)), 8, 8},
		{"before 1970", apitest.FromTime(time.Unix(-5, 0)), now, 0, 10},
	} {
		embeddedtest.RunVirtual(t, test.name, func(t *testing.T) {
			c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
			for n := range 10 {
				timed(t, c, "orders", 0, minute(n))
			}
			r := apitest.Read(t, apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders", Partitions: []int32{0}, From: test.from, To: test.to}), nil)
			r.Completes()
			r.Wants("orders-0", test.first, test.last)
			if p := r.Progress()[0]; p.First != test.first || p.Position != max(test.first, test.last) {
				t.Errorf("it tells %+v", p)
			}
		})
	}
}

// A range may end at a future offset or time.
func TestReaderEndsInTheFuture(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{5}})
		soon := time.Now().Add(1500 * time.Millisecond)
		cfg := apitest.ReaderConfig(c.Addrs(),
			consumer.Range{Topic: "orders", Partitions: []int32{0}, To: apitest.ToOffset(8)},
			consumer.Range{Topic: "orders", Partitions: []int32{1}, To: apitest.ToTime(time.Now().Add(time.Hour))},
			consumer.Range{Topic: "orders", Partitions: []int32{2}, To: apitest.ToTime(soon)})
		r := apitest.Read(t, cfg, nil)
		r.Awaits("all is read that there is", func() bool {
			return len(r.Of("orders-0"))+len(r.Of("orders-1"))+len(r.Of("orders-2")) == 15
		})
		embeddedtest.Produce(t, c, "orders", 0, 5)
		timed(t, c, "orders", 1, time.Now(), time.Now().Add(2*time.Hour), time.Now())
		r.Completes()
		r.Wants("orders-0", 0, 8)
		r.Wants("orders-1", 0, 6)
		r.Wants("orders-2", 0, 5)
		if time.Now().Before(soon) {
			t.Error("it has ended before the time")
		}
		if !told(r, func(e consumer.RangeEnded) bool { return e.Partition.Partition == 1 && e.Next == 6 }) {
			t.Errorf("it was not told that partition 1 has ended: %v", r.Events)
		}
	})
}

// If a range has no end, the reader keeps reading new records, and reports when
// it has caught up.
func TestReaderFollows(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5, 0}})
		var logged apitest.Log
		cfg := apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders"})
		cfg.Logger = slog.New(slog.NewTextHandler(&logged, nil))
		r := apitest.Read(t, cfg, nil)
		r.Awaits("it has caught up", func() bool { return len(r.Noted()) == 2 })
		if got := r.Noted(); !slices.Contains(got, "caught up orders-0@5") ||
			!slices.Contains(got, "caught up orders-1@0") {
			t.Errorf("noted: %v", got)
		}
		embeddedtest.Produce(t, c, "orders", 1, 3)
		r.Awaits("what comes is read", func() bool { return len(r.Of("orders-1")) == 3 })
		if err := r.Close(); err != nil {
			t.Error(err)
		}
		if len(r.Noted()) != 2 {
			t.Errorf("noted: %v", r.Noted())
		}
		if strings.Contains(logged.String(), "WARN") { // closing its own connections must not cause a warning
			t.Errorf("logged:\n%s", &logged)
		}
	})
}

func TestReaderBatches(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1000}})
		r := apitest.NewReading(t, apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders", From: apitest.FromOffset(10), To: apitest.ToOffset(950)}))
		err := r.RunBatches(t.Context(), func(_ context.Context, b *consumer.Batch) error {
			for i := range b.Messages {
				r.Note(&b.Messages[i])
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		r.Wants("orders-0", 10, 950)
		if err := r.Run(t.Context(), func(context.Context, *consumer.Message) error { return nil }); !errors.Is(err, consumer.ErrRan) {
			t.Errorf("it runs again: %v", err)
		}
	})
}

// The test calls Progress, CaughtUp and Commit while a reader starts, runs and
// stops. There must be no data race, and each commit must return even without a
// deadline.
func TestReaderAskedMeanwhile(t *testing.T) {
	c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{200}})
	offsets := map[strategy.TopicPartition]callbacks.Offset{at(0): {Offset: 3}, at(9): {Offset: 1}}
	for range 20 {
		cfg := apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders", To: now})
		cfg.Group = "r"
		r := apitest.NewReading(t, cfg)
		over := make(chan struct{})
		var asking sync.WaitGroup
		for range 3 {
			asking.Go(func() {
				for {
					_ = r.Progress()
					_ = r.CaughtUp()
					_ = r.Commit(context.Background(), offsets)
					select {
					case <-over:
						return
					default:
					}
				}
			})
		}
		if err := r.Run(t.Context(), func(context.Context, *consumer.Message) error { return nil }); err != nil {
			t.Error(err)
		}
		if !r.CaughtUp() {
			t.Error("it has not caught up")
		}
		close(over)
		asking.Wait()
	}
}
