package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/internal/testkit/poll"
)

// prepare creates a load's topics and writes its backlog. If the load has a
// Rate, it produces for one window, so that the first reader does not wait for
// a cold JVM.
func prepare(ctx context.Context, l load) error {
	if err := fill(ctx, l); err != nil {
		return err
	}
	if l.Memory || l.Keyed {
		return fill(ctx, l.copies())
	}
	if l.Rate == 0 {
		return nil
	}

	stop, err := startTrickle(ctx, l)
	if err != nil {
		return err
	}
	err = poll.Sleep(ctx, l.Window)
	return errors.Join(err, stop())
}

// fill creates the topic that l describes, unless the topic exists. It then
// produces the records that the benchmark will read.
func fill(ctx context.Context, l load) error {
	conf := saramaConfig()
	conf.Admin.Timeout, conf.Net.ReadTimeout = loadPatience, loadPatience
	admin, err := sarama.NewClusterAdmin(l.Brokers, conf)
	if err != nil {
		return err
	}
	defer func() { _ = admin.Close() }() // no request is in flight
	err = admin.CreateTopic(l.Topic, &sarama.TopicDetail{NumPartitions: l.Partitions, ReplicationFactor: 1}, false)
	if err != nil && !errors.Is(err, sarama.ErrTopicAlreadyExists) {
		return fmt.Errorf("creating topic %s: %w", l.Topic, err)
	}
	w, err := newLoadWriter(l)
	if err != nil {
		return err
	}
	defer w.client.Close()
	// Write at least one record per partition. A successful write shows that
	// the broker has created the partition's log.
	each, run := max(l.Each, 1), max(l.Run, 1)
	for done := int64(0); done < each; done += run {
		for p := range l.Partitions {
			for range min(run, each-done) {
				w.write(ctx, p)
			}
		}
	}
	return w.flush(ctx)
}

// A loadWriter produces the records of a load. It is not safe for concurrent
// use.
type loadWriter struct {
	client  *kgo.Client
	topic   string
	value   func() []byte
	stamped bool
	written uint64            // the number of stamped records
	number  func(*kgo.Record) // nil unless the load is keyed
	failed  atomic.Pointer[error]
}

func newLoadWriter(l load, more ...kgo.Opt) (*loadWriter, error) {
	digits := bytes.Repeat([]byte("0123456789"), l.Size/10+1)[:l.Size]
	w, codec := &loadWriter{topic: l.Topic, value: func() []byte { return digits }}, kgo.NoCompression()
	if l.Zstd {
		random := rand.New(rand.NewPCG(1, 2))
		w.value, codec = func() []byte { return jsonValue(random, l.Size) }, kgo.ZstdCompression()
	}
	if l.Keyed {
		order, random := newKeyOrder(l), rand.New(rand.NewPCG(1, 2))
		w.number = func(r *kgo.Record) { order.number(r, l.Partitions, random) }
	}
	opts := []kgo.Opt{
		kgo.SeedBrokers(l.Brokers...), kgo.ProducerBatchCompression(codec),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(100),
	}
	if l.Memory || l.Keyed {
		opts = append(opts, kgo.ProducerBatchMaxBytes(64<<10)) // before compression
	}
	var err error
	w.client, err = kgo.NewClient(append(opts, more...)...)
	return w, err
}

func (w *loadWriter) write(ctx context.Context, partition int32) {
	record := &kgo.Record{Topic: w.topic, Partition: partition, Value: w.value()}
	if w.number != nil {
		w.number(record)
	}
	if w.stamped {
		record.Key = fmt.Append(nil, w.written)
		record.Value = stamp(record.Value, w.written)
		w.written++
	}
	w.client.Produce(ctx, record, func(_ *kgo.Record, err error) {
		if err != nil {
			w.failed.CompareAndSwap(nil, new(err)) // a copy, so that err does not escape to the heap on success
		}
	})
}

// flush waits for all records and returns the first failure.
func (w *loadWriter) flush(ctx context.Context) error {
	err := w.client.Flush(ctx)
	if failed := w.failed.Load(); failed != nil {
		return fmt.Errorf("producing to %s: %w", w.topic, *failed)
	}
	return err
}

// startTrickle produces stamped records at the load's rate, each to its key's
// partition, until stop is called.
func startTrickle(ctx context.Context, l load) (stop func() error, err error) {
	w, err := newLoadWriter(l,
		kgo.ProducerLinger(5*time.Millisecond), kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil)))
	if err != nil {
		return nil, err
	}
	w.stamped = true
	quit := make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() {
		next := time.Now()
		for {
			next = next.Add(time.Second / time.Duration(l.Rate))
			select {
			case <-quit:
				return
			case <-time.After(time.Until(next)):
				w.write(ctx, 0) // the partitioner ignores this partition
			}
		}
	})

	return func() error {
		close(quit)
		writer.Wait()
		defer w.client.Close()
		return w.flush(ctx)
	}, nil
}

// jsonValue returns size bytes of JSON that resemble a purchase order. Field
// names repeat, some fields have few distinct values, and ids and amounts are
// random.
func jsonValue(r *rand.Rand, size int) []byte {
	pick := func(words ...string) string { return words[r.IntN(len(words))] }
	b := fmt.Appendf(make([]byte, 0, size+200),
		`{"order_id":"%016x%016x","customer_id":%d,`+
			`"created_at":"2025-03-14T09:%02d:%02d.%03dZ","country":"%s","items":[`,
		r.Uint64(), r.Uint64(), r.IntN(1e7), r.IntN(60), r.IntN(60), r.IntN(1000), pick("DE", "FR", "US", "JP", "BR"))
	for len(b) < size {
		b = fmt.Appendf(b, `{"line_id":"%016x","sku":"SKU-%06d","category":"%s","quantity":%d,"unit_price":%d.%02d,`+
			`"currency":"EUR","warehouse":"%s-%d","status":"%s"},`, r.Uint64(),
			r.IntN(1e6), pick("books", "garden", "kitchen", "toys", "clothing", "electronics"), 1+r.IntN(5),
			r.IntN(300), r.IntN(100), pick("north", "south", "east", "west"), r.IntN(8),
			pick("reserved", "picked", "shipped"))
	}
	return b[:size]
}
