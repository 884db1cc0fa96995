package saramawrap_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// The handler takes one record, and then waits for the session's end. Sarama's
// buffer fills meanwhile.
func TestClaimOfAMemberWithSignalsEndsWithoutItsBuffer(t *testing.T) {
	inBothWays(t, 1, func(r *rig) {
		embeddedtest.Produce(r, r.cluster, r.name, 0, 200)
		var first atomic.Pointer[session]
		var records atomic.Int32 // in the first session
		s := with(strategy.WithSignals(cooperativeSticky, strategy.SignalLag))
		s.handle = func(s session, _ message) {
			first.CompareAndSwap(nil, &s)
			if (*first.Load()).GenerationID() == s.GenerationID() {
				records.Add(1)
				<-s.Context().Done()
			}
		}
		a := r.start("a", s)
		embeddedtest.Eventually(r, "the handler has a record", func() bool { return records.Load() > 0 })

		r.must(a.rejoin())
		a.WaitRecords(200)

		// The relay may be offering the second record when the session ends.
		if got := records.Load(); got > 2 {
			r.Errorf("the first session has delivered %d records, want at most 2", got)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if len(r.handled) != 200 {
			r.Errorf("%d different records are handled, want 200", len(r.handled))
		}
	})
}

// A drainer marks records, and stops after the last one.
type drainer struct {
	printer
	left atomic.Int64
}

func (*drainer) Setup(session) error   { return nil }
func (*drainer) Cleanup(session) error { return nil }

func (d *drainer) ConsumeClaim(s session, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		s.MarkMessage(m, "")
		if d.left.Add(-1) == 0 {
			d.stop()
		}
	}
	return nil
}

// Each round is a new group that reads a backlog. The time includes the work of
// the cluster in memory.
func BenchmarkBacklog(b *testing.B) {
	const partitions, records = 4, 250_000
	topic := embedded.Topic{Name: "orders", Partitions: partitions, Records: []int{records}}
	cluster := embeddedtest.Start(b, embedded.Options{}, topic)
	wrapped := func(a strategy.Assignor) opener {
		options := saramawrap.Options{Assignors: []strategy.Assignor{a}, Logger: slog.New(slog.DiscardHandler)}
		return options.NewConsumerGroup
	}

	groups := 0
	for _, variant := range []struct {
		name string
		open opener
	}{
		{name: "Sarama", open: sarama.NewConsumerGroup},
		{name: "no signals", open: wrapped(cooperativeSticky)},
		{name: "signals", open: wrapped(strategy.WithSignals(cooperativeSticky, strategy.SignalLag))},
	} {
		b.Run(variant.name, func(b *testing.B) {
			for b.Loop() {
				groups++
				config := sarama.NewConfig()
				config.Consumer.Offsets.Initial = sarama.OffsetOldest
				config.Consumer.MaxWaitTime = 10 * time.Millisecond
				group, err := variant.open(cluster.Addrs(), fmt.Sprint("group-", groups), config)
				if err != nil {
					b.Fatal(err)
				}

				ctx, stop := context.WithCancel(b.Context())
				d := &drainer{printer: printer{stop}}
				d.left.Store(partitions * records)
				if err := errors.Join(group.Consume(ctx, []string{topic.Name}, d), group.Close()); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*partitions*records), "ns/record")
		})
	}
}
