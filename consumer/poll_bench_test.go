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

// BenchmarkDelivery compares the delivery APIs on 100-byte records. All records
// are prefetched, so ns/record measures only their delivery.
func BenchmarkDelivery(b *testing.B) {
	const partitions, records = 8, 20_000
	cluster := embeddedtest.Start(b, embedded.Options{}, embedded.Topic{Name: "load", Partitions: partitions})
	fillLoad(b, cluster, partitions, records)
	ways := []struct {
		name string
		run  func(ctx context.Context, c *consumer.Consumer, took func(int)) error
	}{
		{"Run", func(ctx context.Context, c *consumer.Consumer, took func(int)) error {
			return c.Run(ctx, func(context.Context, *consumer.Message) error {
				took(1)
				return nil
			})
		}},
		{"RunBatches", func(ctx context.Context, c *consumer.Consumer, took func(int)) error {
			return c.RunBatches(ctx, func(_ context.Context, batch *consumer.Batch) error {
				took(len(batch.Messages))
				return nil
			})
		}},
	}
	for _, most := range []int{100, 500, 5000} {
		ways = append(ways, struct {
			name string
			run  func(ctx context.Context, c *consumer.Consumer, took func(int)) error
		}{fmt.Sprintf("Poll=%d", most), func(ctx context.Context, c *consumer.Consumer, took func(int)) error {
			for {
				batches, err := c.Poll(ctx, most)
				if errors.Is(err, consumer.ErrNotRunning) {
					return nil
				}
				if err != nil {
					return err
				}
				n := 0
				for _, batch := range batches {
					n += len(batch.Messages)
				}
				took(n)
			}
		}})
	}
	for _, way := range ways {
		b.Run(way.name, func(b *testing.B) {
			var total time.Duration
			for i := 0; b.Loop(); i++ {
				total += deliver(b, cluster, fmt.Sprintf("%s-%d", way.name, i), partitions, records, way.run)
			}
			b.ReportMetric(float64(total.Nanoseconds())/float64(b.N*partitions*records), "ns/record")
		})
	}
}

// deliver returns the time taken to deliver the prefetched records.
func deliver(b *testing.B, cluster *embedded.Cluster, group string, partitions, records int, run func(context.Context, *consumer.Consumer, func(int)) error) time.Duration {
	b.Helper()
	cfg := config(cluster.Addrs(), group, "load")
	cfg.Logger, cfg.PartitionBuffer = slog.New(slog.DiscardHandler), 1<<30
	cfg.Buffer = 1 << 40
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
	all, result := make(chan time.Time, 1), make(chan error, 1)
	go func() {
		result <- run(b.Context(), c, func(n int) {
			if left.Add(-int64(n)) == 0 {
				all <- time.Now()
			}
		})
	}()
	embeddedtest.Eventually(b, "everything is read ahead", func() bool {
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
	took := (<-all).Sub(began)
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
	value, now := bytes.Repeat([]byte("assignkit "), 10), time.Now()
	for p := range int32(partitions) {
		leader, err := client.Leader("load", p)
		if err != nil {
			b.Fatal(err)
		}
		for done := 0; done < records; done += 500 {
			batch := &sarama.RecordBatch{Version: 2, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, LastOffsetDelta: 499, FirstTimestamp: now, MaxTimestamp: now}
			for i := range 500 {
				batch.Records = append(batch.Records, &sarama.Record{Value: value, OffsetDelta: int64(i)})
			}
			request := &sarama.ProduceRequest{Version: 7, RequiredAcks: sarama.WaitForAll, Timeout: 10_000}
			request.AddBatch("load", p, batch)
			// retry, because the topic was just created
			embeddedtest.Eventually(b, "records are produced", func() bool {
				resp, err := leader.Produce(request)
				return err == nil && resp.GetBlock("load", p).Err == sarama.ErrNoError
			})
		}
	}
}
