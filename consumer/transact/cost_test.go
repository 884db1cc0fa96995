//go:build kafka

package transact_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

const (
	bulk   = 60_000 // records for the throughput measurement
	single = 200    // records for the latency measurement
)

// BenchmarkCost measures throughput and latency with and without transactions,
// and the cost of one producer per partition. It ignores b.N, so use -benchtime
// 1x. internal/measure/README.md explains the output.
func BenchmarkCost(b *testing.B) {
	c := kafkatest.Start(b, kafkatest.Config{Properties: brokerProperties})
	client := c.Client()
	client.Create(b, in, inPartitions)
	fill(b, client, bulk)
	read := bulk
	for i, kind := range []struct {
		name     string
		interval time.Duration
	}{{"none", 0}, {"100ms", 100 * time.Millisecond}, {"at-once", -1}} {
		b.Run("transactions="+kind.name, func(b *testing.B) {
			to := fmt.Sprintf("out-%d-%d", i, read) // unique across repeated runs
			client.Create(b, to, outPartitions)
			results := follow(b, c.Addrs(), to)
			began := time.Now()
			stop := runKind(b, c.Addrs(), to, kind.interval)
			for range read {
				<-results
			}
			rate := float64(read) / time.Since(began).Seconds()
			var took []time.Duration
			for n := range single {
				fillOne(b, client, int32(n%inPartitions))
				sent := <-results
				took = append(took, time.Since(sent))
				time.Sleep(time.Duration(n%13) * time.Millisecond) // avoid synchronizing with the commit interval
			}
			read += single
			stop()
			slices.Sort(took)
			b.ReportMetric(0, "ns/op") // not meaningful here
			b.ReportMetric(rate, "records/s")
			b.ReportMetric(float64(took[len(took)/2])/1e6, "ms-median")
			b.ReportMetric(float64(took[len(took)*99/100])/1e6, "ms-99th")
		})
	}
	b.Run("producer", func(b *testing.B) { producers(b, c.Addrs()) })
}

// runKind runs a member that copies records, with or without transactions.
func runKind(b *testing.B, addrs []string, to string, interval time.Duration) (stop func()) {
	result := func(m *consumer.Message) *sarama.ProducerMessage {
		return &sarama.ProducerMessage{Topic: to, Key: sarama.ByteEncoder(m.Key), Value: sarama.ByteEncoder(m.Value)}
	}
	cfg := realConfig(addrs, "group-"+to, to)
	cfg.Consumer.Logger = slog.New(slog.DiscardHandler)
	ended := make(chan error, 1)
	if interval == 0 {
		conf := sarama.NewConfig()
		conf.Version = sarama.MaxVersion
		conf.Producer.RequiredAcks = sarama.WaitForAll
		conf.Producer.Return.Successes = true
		p, err := sarama.NewSyncProducer(addrs, conf)
		if err != nil {
			b.Fatal(err)
		}
		member, err := consumer.New(cfg.Consumer)
		if err != nil {
			b.Fatal(err)
		}
		go func() {
			ended <- member.RunBatches(context.WithoutCancel(b.Context()), func(_ context.Context, batch *consumer.Batch) error {
				var list []*sarama.ProducerMessage
				for i := range batch.Messages {
					list = append(list, result(&batch.Messages[i]))
				}
				return p.SendMessages(list)
			})
		}()
		return func() { member.Stop(); endsWell(b, ended); _ = p.Close() }
	}
	cfg.Interval = interval
	s, err := transact.New(cfg)
	if err != nil {
		b.Fatal(err)
	}
	go func() {
		ended <- s.Run(context.WithoutCancel(b.Context()), func(_ context.Context, batch *consumer.Batch, o *transact.Output) error {
			for i := range batch.Messages {
				if err := o.Produce(result(&batch.Messages[i])); err != nil {
					return err
				}
			}
			return nil
		})
	}()
	return func() { s.Stop(); endsWell(b, ended) }
}

func endsWell(b *testing.B, ended chan error) {
	b.Helper()
	if err := <-ended; err != nil {
		b.Error(err)
	}
}

func fill(b *testing.B, client *kafkatest.Client, records int) {
	b.Helper()
	var list []*sarama.ProducerMessage
	for n := range records {
		list = append(list, &sarama.ProducerMessage{Topic: in, Partition: int32(n % inPartitions), Key: sarama.StringEncoder(strconv.Itoa(n)),
			Value: sarama.StringEncoder(fmt.Sprintf("%-100d", time.Now().UnixNano()))})
	}
	if err := client.Producer.SendMessages(list); err != nil {
		b.Fatal(err)
	}
}

func fillOne(b *testing.B, client *kafkatest.Client, p int32) {
	b.Helper()
	m := &sarama.ProducerMessage{Topic: in, Partition: p, Value: sarama.StringEncoder(fmt.Sprintf("%-100d", time.Now().UnixNano()))}
	if _, _, err := client.Producer.SendMessage(m); err != nil {
		b.Fatal(err)
	}
}

// follow reads a topic with read_committed. For each output record, it sends
// the time at which the input record was produced.
func follow(b *testing.B, addrs []string, topic string) <-chan time.Time {
	b.Helper()
	conf := sarama.NewConfig()
	conf.Version, conf.Consumer.IsolationLevel = sarama.MaxVersion, sarama.ReadCommitted
	c, err := sarama.NewConsumer(addrs, conf)
	if err != nil {
		b.Fatal(err)
	}
	results := make(chan time.Time, 2*bulk)
	for n := range int32(outPartitions) {
		p, err := c.ConsumePartition(topic, n, sarama.OffsetOldest)
		// A new topic may not have a leader yet.
		for tries := 0; errors.Is(err, sarama.ErrNotLeaderForPartition) && tries < 100; tries++ {
			time.Sleep(20 * time.Millisecond)
			p, err = c.ConsumePartition(topic, n, sarama.OffsetOldest)
		}
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { _ = p.Close() })
		go func() {
			for m := range p.Messages() {
				var at int64
				_, _ = fmt.Sscan(string(m.Value), &at)
				results <- time.Unix(0, at)
			}
		}()
	}
	b.Cleanup(func() { _ = c.Close() })
	return results
}

// producers measures what a producer for each partition would cost.
func producers(b *testing.B, addrs []string) {
	const many = 50
	dialled := new(atomic.Int64)
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	goroutines, began := runtime.NumGoroutine(), time.Now()
	var list []sarama.AsyncProducer
	for n := range many {
		conf := sarama.NewConfig()
		conf.Version = sarama.MaxVersion
		conf.Producer.Idempotent = true
		conf.Producer.RequiredAcks = sarama.WaitForAll
		conf.Net.MaxOpenRequests = 1
		conf.Producer.Transaction.ID = fmt.Sprint("one-of-many-", n)
		conf.Net.Proxy.Enable, conf.Net.Proxy.Dialer = true, counting{dialled}
		p, err := sarama.NewAsyncProducer(addrs, conf)
		if err != nil {
			b.Fatal(err)
		}
		list = append(list, p)
	}
	took := time.Since(began)
	runtime.GC()
	runtime.ReadMemStats(&after)
	b.ReportMetric(float64(took)/many, "ns/op")
	b.ReportMetric(float64(after.HeapAlloc-before.HeapAlloc)/many, "B/producer")
	b.ReportMetric(float64(runtime.NumGoroutine()-goroutines)/many, "goroutines/producer")
	b.ReportMetric(float64(dialled.Load())/many, "connections/producer")
	for _, p := range list {
		_ = p.Close()
	}
}

// counting is a dialer that counts its connections.
type counting struct{ n *atomic.Int64 }

func (c counting) Dial(network, addr string) (net.Conn, error) {
	c.n.Add(1)
	return net.DialTimeout(network, addr, 10*time.Second)
}
