package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/strategy"
)

var (
	earliest = callbacks.Start{From: callbacks.FromEarliest}
	latest   = callbacks.Start{From: callbacks.FromLatest}
	now      = consumer.End{To: consumer.ToNow}
)

func fromOffset(n int64) callbacks.Start {
	return callbacks.Start{From: callbacks.FromOffset, Offset: n}
}
func toOffset(n int64) consumer.End { return consumer.End{To: consumer.ToOffset, Offset: n} }
func fromTime(t time.Time) callbacks.Start {
	return callbacks.Start{From: callbacks.FromTimestamp, Time: t}
}
func toTime(t time.Time) consumer.End { return consumer.End{To: consumer.ToTimestamp, Time: t} }

// readerConfig returns a configuration with short intervals for tests.
func readerConfig(brokers []string, ranges ...consumer.Range) consumer.ReaderConfig {
	return consumer.ReaderConfig{
		Brokers: brokers, Ranges: ranges, CommitInterval: 50 * time.Millisecond, TopicInterval: 100 * time.Millisecond,
		Logger: slog.New(slog.NewTextHandler(io.Discard, nil)), Sarama: embeddedtest.ConfigFor(brokers),
	}
}

// reading is a Reader under test. It keeps a list of its hook calls, handled
// records and events.
type reading struct {
	*consumer.Reader
	*membertest.Member
	records map[string][]int64 // topic-partition -> offsets, in the order of handling; guarded by Mu
}

// newReading makes a reader whose hooks and events are noted.
func newReading(t *testing.T, cfg consumer.ReaderConfig) *reading {
	t.Helper()
	r := &reading{Member: membertest.New(t, "reader"), records: map[string][]int64{}}
	note := func(what string) func(strategy.TopicPartition) {
		return func(p strategy.TopicPartition) {
			r.Mu.Lock()
			defer r.Mu.Unlock()
			r.Log = append(r.Log, fmt.Sprintf("%s %s-%d@%d", what, p.Topic, p.Partition,
				len(r.records[fmt.Sprintf("%s-%d", p.Topic, p.Partition)])))
		}
	}
	cfg.OnCaughtUp, cfg.OnDeleted = note("caught up"), note("deleted")
	cfg.Observer = r.Watch(consumer.Config{}).Observer
	var err error
	r.Reader, err = consumer.NewReader(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *reading) note(m *consumer.Message) {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	key := fmt.Sprintf("%s-%d", m.Topic, m.Partition)
	r.records[key] = append(r.records[key], m.Offset)
}

// read runs a reader until the test ends, and records the messages that h
// accepts. A nil handler accepts all.
func read(t *testing.T, cfg consumer.ReaderConfig, h consumer.Handler) *reading {
	t.Helper()
	r := newReading(t, cfg)
	r.Start(func(ctx context.Context) error {
		return r.Run(ctx, func(ctx context.Context, m *consumer.Message) error {
			if h != nil {
				if err := h(ctx, m); err != nil {
					return err
				}
			}
			r.note(m)
			return nil
		})
	})
	return r
}

// completes waits for Run to return, and checks that all ranges were read to
// their ends.
func (r *reading) completes() {
	r.T.Helper()
	if err := r.Result(); err != nil {
		r.T.Fatalf("the reader ends with %v", err)
	}
	for _, p := range r.Progress() {
		if left, known := p.Left(); !p.Done || left != 0 || !known {
			r.T.Errorf("%+v", p)
		}
	}
}

func (r *reading) of(partition string) []int64 {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	return slices.Clone(r.records[partition])
}

// wants checks that a partition's handled offsets are [first, last).
func (r *reading) wants(partition string, first, last int64) {
	r.T.Helper()
	want := []int64{}
	for o := first; o < last; o++ {
		want = append(want, o)
	}
	if got := r.of(partition); !slices.Equal(got, want) {
		if len(got) > 20 {
			got = append(got[:10], got[len(got)-10:]...)
		}
		r.T.Errorf("of %s it has handled %v, wanted %d to %d", partition, got, first, last)
	}
}

func (r *reading) awaits(what string, is func() bool) {
	r.T.Helper()
	embeddedtest.Eventually(r.T, what, is)
}

// told reports whether the reader has emitted an event of type E that matches
// the predicate.
func told[E consumer.Event](r *reading, is func(E) bool) bool {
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
		{"offsets", fromOffset(3), toOffset(7), 3, 7},
		{"one offset", fromOffset(3), toOffset(4), 3, 4},
		{"no offset", fromOffset(3), toOffset(3), 3, 3},
		{"to the end", fromOffset(3), toOffset(10), 3, 10},
		{"from the end", fromOffset(10), now, 10, 10},
		{"times", fromTime(minute(2)), toTime(minute(5)), 2, 5},
		{"between times", fromTime(minute(2).Add(time.Second)), toTime(minute(4).Add(time.Second)), 3, 5},
		{"after all", fromTime(minute(30)), now, 10, 10},
		{"before all", earliest, toTime(time.Unix(1, 0)), 0, 0},
		{"to a time after all", fromOffset(8), toTime(minute(30)), 8, 10},
		{"offset to time", fromOffset(8), toTime(minute(2)), 8, 8},
		{"before 1970", fromTime(time.Unix(-5, 0)), now, 0, 10},
	} {
		embeddedtest.RunVirtual(t, test.name, func(t *testing.T) {
			c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
			for n := range 10 {
				timed(t, c, "orders", 0, minute(n))
			}
			r := read(t, readerConfig(c.Addrs(), consumer.Range{Topic: "orders", Partitions: []int32{0}, From: test.from, To: test.to}), nil)
			r.completes()
			r.wants("orders-0", test.first, test.last)
			if p := r.Progress()[0]; p.First != test.first || p.Position != max(test.first, test.last) {
				t.Errorf("it tells %+v", p)
			}
		})
	}
}

// A range may end at a future offset or time.
func TestReaderEndsInTheFuture(t *testing.T) { embeddedtest.Virtual(t, testReaderEndsInTheFuture) }

func testReaderEndsInTheFuture(t *testing.T) {
	c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{5}})
	soon := time.Now().Add(1500 * time.Millisecond)
	cfg := readerConfig(c.Addrs(),
		consumer.Range{Topic: "orders", Partitions: []int32{0}, To: toOffset(8)},
		consumer.Range{Topic: "orders", Partitions: []int32{1}, To: toTime(time.Now().Add(time.Hour))},
		consumer.Range{Topic: "orders", Partitions: []int32{2}, To: toTime(soon)})
	r := read(t, cfg, nil)
	r.awaits("all is read that there is", func() bool { return len(r.of("orders-0"))+len(r.of("orders-1"))+len(r.of("orders-2")) == 15 })
	embeddedtest.Produce(t, c, "orders", 0, 5)
	timed(t, c, "orders", 1, time.Now(), time.Now().Add(2*time.Hour), time.Now())
	r.completes()
	r.wants("orders-0", 0, 8)
	r.wants("orders-1", 0, 6)
	r.wants("orders-2", 0, 5)
	if time.Now().Before(soon) {
		t.Error("it has ended before the time")
	}
	if !told(r, func(e consumer.RangeEnded) bool { return e.Partition.Partition == 1 && e.Next == 6 }) {
		t.Errorf("it was not told that partition 1 has ended: %v", r.Events)
	}
}

// If a range has no end, the reader keeps reading new records, and reports when
// it has caught up.
func TestReaderFollows(t *testing.T) { embeddedtest.Virtual(t, testReaderFollows) }

func testReaderFollows(t *testing.T) {
	c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5, 0}})
	var logged logged
	cfg := readerConfig(c.Addrs(), consumer.Range{Topic: "orders"})
	cfg.Logger = slog.New(slog.NewTextHandler(&logged, nil))
	r := read(t, cfg, nil)
	r.awaits("it has caught up", func() bool { return len(r.Noted()) == 2 })
	if got := r.Noted(); !slices.Contains(got, "caught up orders-0@5") ||
		!slices.Contains(got, "caught up orders-1@0") {
		t.Errorf("noted: %v", got)
	}
	embeddedtest.Produce(t, c, "orders", 1, 3)
	r.awaits("what comes is read", func() bool { return len(r.of("orders-1")) == 3 })
	if err := r.Close(); err != nil {
		t.Error(err)
	}
	if len(r.Noted()) != 2 {
		t.Errorf("noted: %v", r.Noted())
	}
	if strings.Contains(logged.String(), "WARN") { // closing its own connections must not cause a warning
		t.Errorf("logged:\n%s", &logged)
	}
}

func TestReaderBatches(t *testing.T) { embeddedtest.Virtual(t, testReaderBatches) }

func testReaderBatches(t *testing.T) {
	c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1000}})
	r := newReading(t, readerConfig(c.Addrs(), consumer.Range{Topic: "orders", From: fromOffset(10), To: toOffset(950)}))
	err := r.RunBatches(t.Context(), func(_ context.Context, b *consumer.Batch) error {
		for i := range b.Messages {
			r.note(&b.Messages[i])
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	r.wants("orders-0", 10, 950)
	if err := r.Run(t.Context(), func(context.Context, *consumer.Message) error { return nil }); !errors.Is(err, consumer.ErrRan) {
		t.Errorf("it runs again: %v", err)
	}
}

// The test calls Progress, CaughtUp and Commit while a reader starts, runs and
// stops. There must be no data race, and each commit must return even without a
// deadline.
func TestReaderAskedMeanwhile(t *testing.T) {
	c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{200}})
	offsets := map[strategy.TopicPartition]callbacks.Offset{at(0): {Offset: 3}, at(9): {Offset: 1}}
	for range 20 {
		cfg := readerConfig(c.Addrs(), consumer.Range{Topic: "orders", To: now})
		cfg.Group = "r"
		r := newReading(t, cfg)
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
