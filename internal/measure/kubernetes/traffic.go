package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/app"
	"github.com/assignkit/assignkit/internal/testkit/poll"
)

// A producer writes one record a second to each partition of a new topic.
type producer struct {
	client    *kgo.Client
	badRecord atomic.Bool // the next round has one

	mu      sync.Mutex
	stored  []int64 // the number of records in each partition
	slowest time.Duration
}

// newProducer creates a topic. The caller must call run.
func newProducer(ctx context.Context, broker, topic string, partitions int) (*producer, error) {
	client, err := kgo.NewClient(
		kgo.SeedBrokers(broker), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0),
	)
	if err != nil {
		return nil, err
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = []kmsg.CreateTopicsRequestTopic{
		{Topic: topic, NumPartitions: int32(partitions), ReplicationFactor: 1},
	}
	response, err := request.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(response.Topics[0].ErrorCode)
	}
	if err == nil {
		err = awaitPartitions(ctx, client, topic, partitions)
	}
	if err != nil {
		client.Close()
		return nil, fmt.Errorf("creating the topic %s: %w", topic, err)
	}
	return &producer{client: client, stored: make([]int64, partitions)}, nil
}

// awaitPartitions waits until the broker serves each partition of a new topic.
// The controller confirms a topic before the broker has created its logs.
func awaitPartitions(ctx context.Context, client *kgo.Client, topic string, partitions int) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	wanted := kmsg.ListOffsetsRequestTopic{Topic: topic}
	for n := range int32(partitions) {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition = n
		p.Timestamp = -1 // the end
		wanted.Partitions = append(wanted.Partitions, p)
	}
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = append(request.Topics, wanted)
	for {
		response, err := request.RequestWith(ctx, client)
		if err == nil {
			err = firstError(response)
		}
		if err == nil {
			return nil
		}
		late := poll.Sleep(ctx, 200*time.Millisecond)
		if late != nil {
			return errors.Join(err, late)
		}
	}
}

func firstError(response *kmsg.ListOffsetsResponse) error {
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				return kerr.ErrorForCode(p.ErrorCode)
			}
		}
	}
	return nil
}

// run produces until ctx ends or a write fails. The client closes with ctx.
func (p *producer) run(ctx context.Context) error {
	// A write in flight ignores ctx, but ends when its client closes.
	context.AfterFunc(ctx, p.client.Close)
	ticks := time.Tick(time.Second)
	for {
		select {
		case <-ticks:
		case <-ctx.Done():
			return ctx.Err()
		}
		err := p.writeRound(ctx)
		if err != nil {
			return fmt.Errorf("producing: %w", err)
		}
	}
}

func (p *producer) writeRound(ctx context.Context) error {
	records := make([]*kgo.Record, len(p.stored))
	for i := range records {
		// Different keys let a member's workers share a partition's backlog.
		records[i] = &kgo.Record{Partition: int32(i), Key: []byte(rand.Text()), Value: []byte("order")}
	}
	bad := p.badRecord.Swap(false)
	if bad {
		records[0].Value = []byte(app.BadRecord)
	}
	start := time.Now()
	err := p.client.ProduceSync(ctx, records...).FirstErr()
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.slowest = max(p.slowest, time.Since(start))
	for _, r := range records {
		p.stored[r.Partition] = r.Offset + 1
	}
	return nil
}

// take returns each partition's number of records, and the slowest write since
// the previous call.
func (p *producer) take() (stored []int64, slowest time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	slowest = p.slowest
	p.slowest = 0
	return slices.Clone(p.stored), slowest
}
