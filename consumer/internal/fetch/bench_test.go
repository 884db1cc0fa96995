package fetch_test

import (
	"bytes"
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// readAll reads n records from each partition, and returns the total size of
// their values.
func readAll(b *testing.B, f *fetch.Fetcher, topic string, partitions int32, n int) int64 {
	var all sync.WaitGroup
	bytes := make([]int64, partitions)
	for i := range partitions {
		p, err := f.Open(at(topic, i), earliest, -1)
		if err != nil {
			b.Fatal(err)
		}
		all.Go(func() {
			defer p.Close()
			for left := n; left > 0; {
				batch, err := p.Next(context.Background())
				if err != nil {
					b.Error(err)
					return
				}
				left -= batch.Len()
				for batch.Len() > 0 {
					bytes[i] += int64(len(read(batch).Value))
				}
			}
		})
	}
	all.Wait()
	total := int64(0)
	for _, n := range bytes {
		total += n
	}
	return total
}

// readRaw is like readAll, but uses only Sarama's Broker.Fetch, on one
// connection.
func readRaw(b *testing.B, conf *sarama.Config, addr, topic string, partitions int32, n int) int64 {
	c := sarama.NewBroker(addr)
	if err := c.Open(conf); err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	next, bytes := make([]int64, partitions), int64(0)
	for left := int64(n) * int64(partitions); left > 0; {
		request := &sarama.FetchRequest{Version: 12, MinBytes: 1, MaxBytes: 50 << 20, MaxWaitTime: 500, SessionEpoch: -1}
		for i := range partitions {
			request.AddBlock(topic, i, next[i], 1<<20, -1)
		}
		resp, err := c.Fetch(request)
		if err != nil {
			b.Fatal(err)
		}
		for i := range partitions {
			for _, set := range resp.GetBlock(topic, i).RecordsSet {
				for _, r := range set.RecordBatch.Records {
					if o := set.RecordBatch.FirstOffset + r.OffsetDelta; o >= next[i] {
						next[i] = o + 1
						bytes += int64(len(r.Value))
						left--
					}
				}
			}
		}
	}
	return bytes
}

// fill produces records of 100 bytes, in batches of 500.
func fill(b *testing.B, conf *sarama.Config, addrs []string, topic string, partitions int32, n int) {
	conf.Producer.Return.Successes = true
	client, err := sarama.NewClient(addrs, conf)
	if err != nil {
		b.Fatal(err)
	}
	defer client.Close()
	now := time.Now()
	value := bytes.Repeat([]byte("assignkit "), 10)
	for p := range partitions {
		leader, err := client.Leader(topic, p)
		if err != nil {
			b.Fatal(err)
		}
		for done := 0; done < n; done += 500 {
			batch := &sarama.RecordBatch{Version: 2, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, LastOffsetDelta: 499, FirstTimestamp: now, MaxTimestamp: now}
			for i := range 500 {
				batch.Records = append(batch.Records, &sarama.Record{Value: value, OffsetDelta: int64(i)})
			}
			request := &sarama.ProduceRequest{Version: 7, RequiredAcks: sarama.WaitForAll, Timeout: 10_000}
			request.AddBatch(topic, p, batch)
			embeddedtest.Eventually(b, "records are produced", func() bool { // the topic may not be ready yet
				resp, err := leader.Produce(request)
				return err == nil && resp.GetBlock(topic, p).Err == sarama.ErrNoError
			})
		}
	}
}

// BenchmarkEmbedded compares the fetcher with a plain fetch loop. The brokers
// run in the same process, so the times include their work.
func BenchmarkEmbedded(b *testing.B) {
	const partitions, n = 8, 20_000
	c := cluster(b, 1, embedded.Topic{Name: "load", Partitions: partitions})
	fill(b, c.Config("fill"), c.Addrs(), "load", partitions, n)
	perRecord := func(b *testing.B) {
		b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*partitions*n), "ns/record")
	}
	b.Run("raw", func(b *testing.B) {
		for b.Loop() {
			readRaw(b, c.Config("raw"), c.Addrs()[0], "load", partitions, n)
		}
		perRecord(b)
	})
	b.Run("fetcher", func(b *testing.B) {
		for b.Loop() {
			f, err := fetch.New(fetch.Config{Sarama: c.Config("fetcher"), Brokers: conn.NewDirectory(c.Addrs()),
				Logger: slog.New(slog.DiscardHandler)})
			if err != nil {
				b.Fatal(err)
			}
			readAll(b, f, "load", partitions, n)
			f.Close()
		}
		perRecord(b)
	})
}
