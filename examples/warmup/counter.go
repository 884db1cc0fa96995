package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

// Partition n of the changelog holds the counts for partition n of orders.
const orders, changelog = "orders", "order-counts"

// A change is the value of a changelog record, whose key is the customer. It
// includes the order's offset, so that a new owner counts no order twice.
type change struct {
	Count int   `json:"count"`
	Order int64 `json:"order"`
}

// A tally is the state of one partition.
type tally struct {
	counts     map[string]int
	nextOrder  int64 // offset of the first order that is not counted
	nextChange int64 // changelog offset at which restoring continues
}

// A counter is one instance of the application.
type counter struct {
	brokers  []string
	log      *log.Logger
	producer sarama.SyncProducer
	state    *callbacks.PartitionState[*tally]
}

func newCounter(brokers []string, logger *log.Logger) (*counter, error) {
	conf := sarama.NewConfig()
	conf.Producer.Return.Successes = true
	conf.Producer.RequiredAcks = sarama.WaitForAll
	conf.Producer.Partitioner = sarama.NewManualPartitioner
	conf.Net.DialTimeout, conf.Net.ReadTimeout = 10*time.Second, 12*time.Second
	// The producer ends with the process, as its Close can hang during an outage.
	producer, err := sarama.NewSyncProducer(brokers, conf)
	if err != nil {
		return nil, err
	}
	c := &counter{brokers: brokers, log: logger, producer: producer}
	c.state = &callbacks.PartitionState[*tally]{Prepare: c.prepare, CatchUp: c.catchUp, Load: c.load}
	return c, nil
}

// prepare restores the counts from the changelog before the partition moves to
// this member.
func (c *counter) prepare(ctx context.Context, p *callbacks.Preparation) (*tally, error) {
	t := &tally{counts: map[string]int{}}
	err := c.restore(ctx, "OnPrepare", p.Partition, t)
	if errors.Is(err, consumer.ErrIncomplete) {
		return t, nil // catchUp finishes an interrupted restore
	}
	return t, err
}

// catchUp reads the changelog records that the old owner has written since
// OnPrepare ran.
func (c *counter) catchUp(
	ctx context.Context, a *callbacks.Assignment, p strategy.TopicPartition, t *tally,
) (*tally, error) {
	if err := c.restore(ctx, "OnAssign", p, t); err != nil {
		return nil, err
	}
	return t, a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: t.nextOrder})
}

// load restores a partition that has no prepared counts, for example because
// its previous owner crashed or OnPrepare failed.
func (c *counter) load(ctx context.Context, a *callbacks.Assignment, p strategy.TopicPartition) (*tally, error) {
	return c.catchUp(ctx, a, p, &tally{counts: map[string]int{}})
}

// restore applies the changes that t lacks, up to the changelog's current end.
func (c *counter) restore(ctx context.Context, callback string, p strategy.TopicPartition, t *tally) error {
	from := callbacks.Start{From: callbacks.FromEarliest}
	if t.nextChange > 0 {
		from = callbacks.Start{From: callbacks.FromOffset, Offset: t.nextChange}
	}
	reader, err := consumer.NewReader(consumer.ReaderConfig{
		Brokers: c.brokers, Logger: slog.New(slog.DiscardHandler),
		Ranges: []consumer.Range{{
			Topic: changelog, Partitions: []int32{p.Partition},
			From: from, To: consumer.End{To: consumer.ToNow},
		}},
	})
	if err != nil {
		return err
	}
	read := 0
	err = reader.Run(ctx, func(_ context.Context, m *consumer.Message) error {
		var ch change
		if err := json.Unmarshal(m.Value, &ch); err != nil {
			return err
		}
		// A member that was frozen may have written an old change late.
		t.counts[string(m.Key)] = max(t.counts[string(m.Key)], ch.Count)
		t.nextOrder = max(t.nextOrder, ch.Order+1)
		t.nextChange = m.Offset + 1
		read++
		return nil
	})
	c.log.Printf("%s of %s-%d read %d changes", callback, p.Topic, p.Partition, read)
	return err
}

// handle counts an order. It writes the new count to the changelog first, so
// there is nothing to save on revocation.
func (c *counter) handle(_ context.Context, m *consumer.Message) error {
	t, ok := c.state.Get(m.At())
	if !ok {
		return fmt.Errorf("no counts for %s-%d", m.Topic, m.Partition)
	}
	ch := change{Count: t.counts[string(m.Key)] + 1, Order: m.Offset}
	value, err := json.Marshal(ch)
	if err != nil {
		return err
	}
	_, _, err = c.producer.SendMessage(&sarama.ProducerMessage{
		Topic: changelog, Partition: m.Partition, Key: sarama.ByteEncoder(m.Key), Value: sarama.ByteEncoder(value),
	})
	if err != nil {
		return err
	}
	t.counts[string(m.Key)] = ch.Count
	return nil
}
