//go:build e2e

package uneven

import (
	"context"
	"errors"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A mode is a way in which an application handles records.
type mode struct {
	name string
	// parallel is how many records a member handles at once. Each record's
	// processing time is multiplied by this number, so a member's capacity is
	// the same in every mode.
	parallel  int
	workers   bool // Config.Workers limits concurrency, instead of a semaphore in the handler
	franz     bool // franz-go is also measured in this mode
	postpones bool // the handler may return NotBefore for a record
	// consume is nil for package saramagroup.
	consume func(context.Context, *consumer.Consumer, handler) error
}

// A handler processes records of one partition.
type handler func(ctx context.Context, partition int32, offsets ...int64) error

var modes = []mode{
	{name: "one-slot", parallel: 1, franz: true, postpones: true, consume: consumeRecords},
	{name: "four-slots", parallel: 4, franz: true, postpones: true, consume: consumeRecords},
	{name: "workers", parallel: 4, workers: true, postpones: true, consume: consumeRecords},
	{name: "batches", parallel: 1, consume: consumeBatches},
	{name: "poll", parallel: 1, consume: consumePolls},
	{name: "drop-in", parallel: 1},
}

func (m mode) String() string { return m.name }

func consumeRecords(ctx context.Context, c *consumer.Consumer, h handler) error {
	return c.Run(ctx, func(ctx context.Context, m *consumer.Message) error { return h(ctx, m.Partition, m.Offset) })
}

func consumeBatches(ctx context.Context, c *consumer.Consumer, h handler) error {
	return c.RunBatches(ctx, h.batch)
}

func consumePolls(ctx context.Context, c *consumer.Consumer, h handler) error {
	for {
		batches, err := c.Poll(ctx, 500)
		if errors.Is(err, consumer.ErrNotRunning) {
			return c.Close()
		}
		if err != nil {
			return err
		}
		for _, b := range batches {
			if err := h.batch(ctx, b); err != nil {
				c.GiveBack()
				return err
			}
		}
	}
}

func (h handler) batch(ctx context.Context, b *consumer.Batch) error {
	offsets := make([]int64, len(b.Messages))
	for i := range b.Messages {
		offsets[i] = b.Messages[i].Offset
	}
	return h(ctx, b.Partition, offsets...)
}

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h handler) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	// A revocation ends the session's context, but the record should finish.
	ctx := context.WithoutCancel(s.Context())
	for m := range claim.Messages() {
		if err := h(ctx, m.Partition, m.Offset); err != nil {
			return err
		}
		s.MarkMessage(m, "")
	}
	return nil
}

// startDropIn runs m as a consumer group of package saramagroup.
func (g *group) startDropIn(m *member, cfg consumer.Config) error {
	cfg.Sarama.Consumer.Offsets.Initial = sarama.OffsetOldest
	if cfg.Assignors == nil { // Sarama's default is range
		cfg.Assignors = []strategy.Assignor{strategy.Cooperative(sticky.Assignor{})}
	}
	options := saramagroup.Options{
		HandOver: true, Assignors: cfg.Assignors, Callbacks: cfg.Callbacks, Observer: cfg.Observer, Logger: cfg.Logger,
	}
	group, err := options.NewConsumerGroup(cfg.Brokers, cfg.Group, cfg.Sarama)
	if err != nil {
		return err
	}
	m.stop = func() { g.running.Go(func() { _ = group.Close() }) } // a second Close is harmless
	g.running.Go(func() {
		var err error
		for err == nil {
			err = group.Consume(context.Background(), cfg.Topics, g.handler(m))
		}
		if !errors.Is(err, sarama.ErrClosedConsumerGroup) {
			g.fail(err)
		}
	})
	return nil
}
