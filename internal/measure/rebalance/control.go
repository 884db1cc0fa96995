package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/IBM/sarama"
)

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
