package delivery

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// read runs a reader for some ranges until the test ends.
func read(t *testing.T, cluster *embedded.Cluster, ranges ...consumer.Range) *apitest.Reading {
	t.Helper()
	return apitest.Read(t, apitest.ReaderConfig(cluster.Addrs(), ranges...), nil)
}

// waitRead waits until a reader has handled exactly n records of a partition,
// such as "orders-0".
func waitRead(r *apitest.Reading, partition string, n int) {
	r.T.Helper()
	r.Awaits(fmt.Sprintf("%d records of %s are read", n, partition), func() bool { return len(r.Of(partition)) == n })
}

// produceAt appends one record to a partition of orders for each timestamp.
func produceAt(t *testing.T, cluster *embedded.Cluster, partition int32, timestamps ...time.Time) {
	t.Helper()
	for _, timestamp := range timestamps {
		embeddedtest.Send(t, cluster.Addrs(), cluster.Config("shop"), &sarama.ProducerMessage{
			Topic: "orders", Partition: partition, Value: sarama.StringEncoder("value"), Timestamp: timestamp,
		})
	}
}

func TestReaderReadsExactlyItsRange(t *testing.T) {
	// The log has ten records. The one at offset n has the timestamp minute(n).
	minute := func(n int) time.Time { return time.Date(2026, 1, 31, 12, n, 0, 0, time.UTC) }
	tests := map[string]struct {
		from       callbacks.Start
		to         consumer.End
		first, end int64 // the offsets [first, end) are read
	}{
		"default start": {to: now, end: 10},
		"earliest":      {from: earliest, to: now, end: 10},
		"offsets":       {from: apitest.FromOffset(3), to: apitest.ToOffset(7), first: 3, end: 7},
		"one offset":    {from: apitest.FromOffset(3), to: apitest.ToOffset(4), first: 3, end: 4},
		"no offset":     {from: apitest.FromOffset(3), to: apitest.ToOffset(3), first: 3, end: 3},
		"to the end":    {from: apitest.FromOffset(3), to: apitest.ToOffset(10), first: 3, end: 10},
		"from the end":  {from: apitest.FromOffset(10), to: now, first: 10, end: 10},

		"times":               {from: apitest.FromTime(minute(2)), to: apitest.ToTime(minute(5)), first: 2, end: 5},
		"from after all":      {from: apitest.FromTime(minute(30)), to: now, first: 10, end: 10},
		"from before 1970":    {from: apitest.FromTime(time.Unix(-5, 0)), to: now, end: 10},
		"to before all":       {from: earliest, to: apitest.ToTime(time.Unix(1, 0))},
		"to after all":        {from: apitest.FromOffset(8), to: apitest.ToTime(minute(30)), first: 8, end: 10},
		"to before the start": {from: apitest.FromOffset(8), to: apitest.ToTime(minute(2)), first: 8, end: 8},
		"times between records": {
			from:  apitest.FromTime(minute(2).Add(time.Second)),
			to:    apitest.ToTime(minute(4).Add(time.Second)),
			first: 3, end: 5,
		},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
			for n := range 10 {
				produceAt(t, cluster, 0, minute(n))
			}

			r := read(t, cluster, consumer.Range{Topic: "orders", Partitions: []int32{0}, From: test.from, To: test.to})
			r.Completes()

			r.Wants("orders-0", test.first, test.end)
			if p := r.Progress()[0]; p.First != test.first || p.Position != test.end {
				t.Errorf("Progress() = %+v, want First %d and Position %d", p, test.first, test.end)
			}
		})
	}
}

func TestReaderWaitsForAnEndInTheFuture(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{5}})
		soon := time.Now().Add(1500 * time.Millisecond)
		r := read(t, cluster,
			consumer.Range{Topic: "orders", Partitions: []int32{0}, To: apitest.ToOffset(8)},
			consumer.Range{Topic: "orders", Partitions: []int32{1}, To: apitest.ToTime(time.Now().Add(time.Hour))},
			consumer.Range{Topic: "orders", Partitions: []int32{2}, To: apitest.ToTime(soon)})
		r.Awaits("the existing records are read", func() bool {
			return len(r.Of("orders-0"))+len(r.Of("orders-1"))+len(r.Of("orders-2")) == 15
		})

		// Partition 0 ends at its offset, partition 1 at its first record with
		// a later timestamp, and partition 2 by the clock.
		embeddedtest.Produce(t, cluster, "orders", 0, 5)
		produceAt(t, cluster, 1, time.Now(), time.Now().Add(2*time.Hour), time.Now())
		r.Completes()

		r.Wants("orders-0", 0, 8)
		r.Wants("orders-1", 0, 6)
		r.Wants("orders-2", 0, 5)
		if time.Now().Before(soon) {
			t.Errorf("Run returned at %v, want no earlier than %v", time.Now(), soon)
		}
		if !hasEvent(r, func(e consumer.RangeEnded) bool { return e.Partition.Partition == 1 && e.Next == 6 }) {
			t.Errorf("events = %v, want RangeEnded for partition 1 at offset 6", r.Events)
		}
	})
}

func TestReaderWithoutAnEndCatchesUpOnceAndKeepsReading(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5, 0}})
		var log apitest.Log
		cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders"})
		cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))

		r := apitest.Read(t, cfg, nil)
		r.Awaits("both partitions have caught up", func() bool { return len(r.Noted()) == 2 })
		want := []string{"caught up orders-0@5", "caught up orders-1@0"}
		if got := slices.Sorted(slices.Values(r.Noted())); !slices.Equal(got, want) {
			t.Errorf("hook calls = %q, want %q", got, want)
		}

		embeddedtest.Produce(t, cluster, "orders", 1, 3)
		waitRead(r, "orders-1", 3)
		if err := r.Close(); err != nil {
			t.Errorf("Close() = %v, want nil", err)
		}

		if got := r.Noted(); len(got) != 2 {
			t.Errorf("hook calls = %q, want only the first two", got)
		}
		if strings.Contains(log.String(), "WARN") {
			t.Errorf("log:\n%s\nwant no warning when the reader closes its own connections", &log)
		}
	})
}

func TestReaderDeliversItsRangeInBatches(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1000}})
		middle := consumer.Range{Topic: "orders", From: apitest.FromOffset(10), To: apitest.ToOffset(950)}
		r := apitest.NewReading(t, apitest.ReaderConfig(cluster.Addrs(), middle))

		err := r.RunBatches(t.Context(), func(_ context.Context, b *consumer.Batch) error {
			for i := range b.Messages {
				r.Note(&b.Messages[i])
			}
			return nil
		})

		if err != nil {
			t.Fatalf("RunBatches() = %v, want nil", err)
		}
		r.Wants("orders-0", 10, 950)
		if err := r.Run(t.Context(), acceptAll); !errors.Is(err, consumer.ErrRan) {
			t.Errorf("Run() after RunBatches = %v, want ErrRan", err)
		}
	})
}
