package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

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
	ticks := time.NewTicker(s.every)
	defer ticks.Stop()
	for offset := int64(0); ctx.Err() == nil; offset++ {
		if offset >= s.backlog {
			select {
			case <-ctx.Done():
				return
			case <-ticks.C:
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
	if p.err != nil {
		err = p.err
	}
	return p.produced, err
}
