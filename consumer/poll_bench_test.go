package consumer_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// A consumeFunc runs a consumer with one of the delivery APIs. It calls count
// with the number of records in each delivery.
type consumeFunc func(ctx context.Context, c *consumer.Consumer, count func(records int)) error

func consumeByRun(ctx context.Context, c *consumer.Consumer, count func(int)) error {
	return c.Run(ctx, func(context.Context, *consumer.Message) error {
		count(1)
		return nil
	})
}

func consumeByRunBatches(ctx context.Context, c *consumer.Consumer, count func(int)) error {
	return c.RunBatches(ctx, func(_ context.Context, batch *consumer.Batch) error {
		count(len(batch.Messages))
		return nil
	})
}

func consumeByPoll(maxRecords int) consumeFunc {
	return func(ctx context.Context, c *consumer.Consumer, count func(int)) error {
		for {
			batches, err := c.Poll(ctx, maxRecords)
			if errors.Is(err, consumer.ErrNotRunning) {
				return nil
			}
			if err != nil {
				return err
			}

			records := 0
			for _, batch := range batches {
				records += len(batch.Messages)
			}
			count(records)
		}
	}
}

// BenchmarkDelivery compares the delivery APIs on 100-byte records. All records
// are prefetched, so ns/record measures only their delivery.
func BenchmarkDelivery(b *testing.B) {
	const partitions, records = 8, 20_000
	cluster := embeddedtest.Start(b, embedded.Options{}, embedded.Topic{Name: "load", Partitions: partitions})
	fillLoad(b, cluster, partitions, records)

	apis := []struct {
		name    string
		consume consumeFunc
	}{
		{name: "Run", consume: consumeByRun},
		{name: "RunBatches", consume: consumeByRunBatches},
		{name: "Poll=100", consume: consumeByPoll(100)},
		{name: "Poll=500", consume: consumeByPoll(500)},
		{name: "Poll=5000", consume: consumeByPoll(5000)},
	}

	for _, api := range apis {
		b.Run(api.name, func(b *testing.B) {
			var total time.Duration
			for i := 0; b.Loop(); i++ {
				total += deliver(b, cluster, fmt.Sprintf("%s-%d", api.name, i), partitions, records, api.consume)
			}
			b.ReportMetric(float64(total.Nanoseconds())/float64(b.N*partitions*records), "ns/record")
		})
	}
}

// deliver returns the time taken to deliver the prefetched records.
func deliver(
	b *testing.B, cluster *embedded.Cluster, group string, partitions, records int, consume consumeFunc,
) time.Duration {
	b.Helper()
	cfg := config(cluster.Addrs(), group, "load")
	cfg.Logger = slog.New(slog.DiscardHandler)
	cfg.PartitionBuffer = 1 << 30
	cfg.Buffer = 1 << 40

	// Paused partitions are prefetched, but not delivered.
	var c *consumer.Consumer
	var paused []strategy.TopicPartition
	cfg.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
		for p := range callbacks.Each(a.Added) {
			paused = append(paused, p)
		}
		return c.Pause(paused...)
	}}
	c, err := consumer.New(cfg)
	if err != nil {
		b.Fatal(err)
	}

	var left atomic.Int64
	left.Store(int64(partitions * records))
	finished := make(chan time.Time, 1)
	result := make(chan error, 1)
	go func() {
		result <- consume(b.Context(), c, func(n int) {
			if left.Add(-int64(n)) == 0 {
				finished <- time.Now()
			}
		})
	}()
	embeddedtest.Eventually(b, "all records are prefetched", func() bool {
		list := c.Stats().Partitions
		for _, s := range list {
			if s.End != int64(records) || s.Buffered < int64(records)*100 {
				return false
			}
		}
		return len(list) == partitions
	})

	began := time.Now()
	if err := c.Resume(paused...); err != nil {
		b.Fatal(err)
	}
	took := (<-finished).Sub(began)

	if err := errors.Join(c.Close(), <-result); err != nil {
		b.Fatal(err)
	}
	return took
}

// fillLoad produces records of 100 bytes, in batches of 500.
func fillLoad(b *testing.B, cluster *embedded.Cluster, partitions, records int) {
	b.Helper()
	conf := cluster.Config("fill")
	client, err := sarama.NewClient(cluster.Addrs(), conf)
	if err != nil {
		b.Fatal(err)
	}
	defer client.Close()

	value := bytes.Repeat([]byte("assignkit "), 10)
	now := time.Now()
	for p := range int32(partitions) {
		leader, err := client.Leader("load", p)
		if err != nil {
			b.Fatal(err)
		}

		for done := 0; done < records; done += 500 {
			batch := &sarama.RecordBatch{
				Version: 2, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
				LastOffsetDelta: 499, FirstTimestamp: now, MaxTimestamp: now,
			}
			for i := range 500 {
				batch.Records = append(batch.Records, &sarama.Record{Value: value, OffsetDelta: int64(i)})
			}
			request := &sarama.ProduceRequest{Version: 7, RequiredAcks: sarama.WaitForAll, Timeout: 10_000}
			request.AddBatch("load", p, batch)

			// The first attempts may fail, because the topic was just created.
			embeddedtest.Eventually(b, "records are produced", func() bool {
				resp, err := leader.Produce(request)
				return err == nil && resp.GetBlock("load", p).Err == sarama.ErrNoError
			})
		}
	}
}
