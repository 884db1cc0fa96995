package delivery

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// The log has the offsets 0 to 19, and loses those below 15.
func TestReaderFailsIfRecordsOfItsRangeAreDeleted(t *testing.T) {
	fromTime := callbacks.Start{From: callbacks.FromTimestamp, Time: time.UnixMilli(1)}
	for _, c := range []struct {
		name         string
		from         callbacks.Start
		to           consumer.End
		policy       consumer.OutOfRange
		whileReading bool
		fails        bool
	}{
		{name: "some", from: apitest.FromOffset(2), to: apitest.ToOffset(18), fails: true},
		{name: "all", from: apitest.FromOffset(2), to: apitest.ToOffset(10), fails: true},
		{name: "no end", from: apitest.FromOffset(2), fails: true},
		{name: "empty range", from: apitest.FromOffset(2), to: apitest.ToOffset(2)},
		{name: "before the range", from: apitest.FromOffset(15), to: now},
		{name: "earliest", from: earliest, to: now},
		{name: "while reading", from: apitest.FromOffset(2), to: now, whileReading: true, fails: true},
		{name: "while reading from a time", from: fromTime, to: now, whileReading: true, fails: true},
		{name: "while reading the last", from: apitest.FromOffset(2), to: apitest.ToOffset(3), whileReading: true},
		{
			name: "while reading, by choice", from: apitest.FromOffset(2), to: now, whileReading: true,
			policy: consumer.OutOfRangeEarliest,
		},
	} {
		embeddedtest.RunVirtual(t, c.name, func(t *testing.T) {
			// Each fetch has one record, and few are prefetched.
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
			for range 20 {
				embeddedtest.Produce(t, cluster, "orders", 0, 1)
			}
			cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders", From: c.from, To: c.to})
			cfg.OutOfRange = c.policy
			cfg.PartitionBuffer = 1
			admin := embeddedtest.Admin(t, cluster)
			retention := sync.OnceValue(func() error { return admin.DeleteRecords("orders", map[int32]int64{0: 15}) })

			if !c.whileReading {
				if err := retention(); err != nil {
					t.Fatal(err)
				}
			}
			r := apitest.Read(t, cfg, func(context.Context, *consumer.Message) error { return retention() })
			if !c.fails {
				r.Completes()
				return
			}
			err := r.Result()

			_, isRange := errors.AsType[*consumer.RangeError](err)
			if !isRange || !errors.Is(err, consumer.ErrRange) || !errorContains(err, "OutOfRangeEarliest") {
				t.Errorf("Run() = %v, want a RangeError with ErrRange that names OutOfRangeEarliest", err)
			}
			if got := r.Of("orders-0"); len(got) > 0 && got[len(got)-1] >= 15 {
				t.Errorf("offsets = %v, want none after the gap", got)
			}
		})
	}
}
