package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A producer periodically writes a record to each partition of a topic.
type producer struct {
	client *kgo.Client
	end    context.CancelFunc
	done   chan struct{}

	mu       sync.Mutex
	produced []int64 // the number of records produced to each partition
	err      error
}

func startProducer(brokers []string, topic string, s settings) (*producer, error) {
	client, err := kgo.NewClient(
		kgo.SeedBrokers(brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	p := &producer{client: client, end: cancel, done: make(chan struct{}), produced: make([]int64, s.partitions)}
	go p.run(ctx, topic, s)
	return p, nil
}

func (p *producer) run(ctx context.Context, topic string, s settings) {
	defer close(p.done)
	ticks := time.Tick(s.every)
	for offset := int64(0); ctx.Err() == nil; offset++ {
		if offset >= s.backlog {
			select {
			case <-ctx.Done():
				return
			case <-ticks:
			}
		}
		value := fmt.Appendf(nil, "%d %s", offset, time.Now().Format(time.RFC3339Nano))
		for n := range s.partitions {
			r := &kgo.Record{Topic: topic, Partition: n, Value: value}
			if s.keys != nil {
				r.Key = fmt.Append(nil, s.keys.at(n, offset))
			}
			p.client.Produce(context.Background(), r, p.acknowledged)
		}
	}
}

// fewest returns the number of records in the shortest partition.
func (p *producer) fewest() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Min(p.produced)
}

func (p *producer) acknowledged(r *kgo.Record, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil {
		p.err = fmt.Errorf("producing to partition %d: %w", r.Partition, err)
		return
	}
	p.produced[r.Partition] = max(p.produced[r.Partition], r.Offset+1)
}

// stop flushes the producer and returns each partition's number of records.
// Calling stop more than once is safe.
func (p *producer) stop(ctx context.Context) ([]int64, error) {
	p.end()
	<-p.done
	err := p.client.Flush(ctx)
	p.client.Close()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.produced, cmp.Or(p.err, err)
}

// A control is the baseline reader. It reads a topic with plain fetch requests,
// outside any group. Its delivery gaps show the delay that the brokers and the
// machine cause.
type control struct {
	end     context.CancelFunc
	readers sync.WaitGroup
}

// startControl starts a reader for each partition leader. Leaders must not
// move. The readers write their deliveries and failures to the journal.
func startControl(client sarama.Client, topic string, partitions int32, j *journal) (*control, error) {
	led := map[string][]int32{}
	for p := range partitions {
		leader, err := client.Leader(topic, p)
		if err != nil {
			return nil, fmt.Errorf("the leader of %s-%d: %w", topic, p, err)
		}
		led[leader.Addr()] = append(led[leader.Addr()], p)
	}
	ctx, cancel := context.WithCancel(context.Background())
	c := &control{end: cancel}
	for addr, list := range led {
		c.readers.Go(func() {
			if err := readPartitions(ctx, addr, topic, list, j); err != nil {
				j.end(fmt.Errorf("the control reader of broker %s: %w", addr, err))
			}
		})
	}
	return c, nil
}

// stop stops the readers. Calling it more than once is safe.
func (c *control) stop() {
	c.end()
	c.readers.Wait()
}

// fetchSize is Sarama's default fetch size per partition.
const fetchSize = 1 << 20

// readPartitions reads one broker's partitions from offset 0 until ctx ends. It
// supports neither old message formats nor transactions.
func readPartitions(ctx context.Context, addr, topic string, partitions []int32, j *journal) error {
	broker := sarama.NewBroker(addr)
	if err := broker.Open(saramaConfig()); err != nil {
		return err
	}
	defer func() { _ = broker.Close() }() // no request is in flight

	next := make(map[int32]int64, len(partitions))
	for ctx.Err() == nil {
		req := &sarama.FetchRequest{
			Version: 11, MinBytes: 1, MaxBytes: 64 << 20, MaxWaitTime: 500, Isolation: sarama.ReadUncommitted,
		}
		for _, p := range partitions {
			req.AddBlock(topic, p, next[p], fetchSize, -1)
		}
		response, err := broker.Fetch(req)
		if err != nil {
			return err
		}

		for _, partition := range partitions {
			block := response.GetBlock(topic, partition)
			if block == nil {
				continue
			}
			switch block.Err {
			case sarama.ErrNoError:
			case sarama.ErrNotLeaderForPartition, sarama.ErrUnknownTopicOrPartition: // the topic is still new
				time.Sleep(time.Millisecond)
			default:
				return fmt.Errorf("reading %s-%d: %w", topic, partition, block.Err)
			}
			for _, set := range block.RecordsSet {
				next[partition] = readBatch(set.RecordBatch, partition, next[partition], j)
			}
		}
	}
	return nil
}

// readBatch writes a batch's records to the journal, starting at the given
// offset. It returns the next offset to fetch.
func readBatch(batch *sarama.RecordBatch, p int32, next int64, j *journal) int64 {
	if batch == nil {
		return next
	}
	for _, r := range batch.Records {
		if offset := batch.FirstOffset + r.OffsetDelta; offset >= next {
			j.deliver(delivery{time.Now(), "", p, offset})
			next = offset + 1
		}
	}
	return next
}
