package deploycheck

import (
	"context"
	"errors"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
)

var deliveries = []string{"Run", "Workers", "RunBatches", "Poll", "saramagroup"}

// open sets p.stop and p.ready, and returns the function that consumes.
func (p *pod) open(cfg consumer.Config) func(context.Context) error {
	delivery := p.w.delivery
	switch delivery {
	case "saramagroup":
		return p.openSaramaGroup(cfg)
	case "Workers", "Defer":
		cfg.Workers = 1
	}
	c, err := consumer.New(cfg)
	if err != nil {
		p.w.t.Fatal(err)
	}
	p.consumer = c
	p.stop = c.Stop
	p.ready = c.Ready
	switch delivery {
	case "RunBatches":
		return func(ctx context.Context) error { return c.RunBatches(ctx, p.handleBatch) }
	case "Defer":
		return func(ctx context.Context) error { return c.Run(ctx, p.handleLater) }
	case "Poll":
		return p.poll
	case "Poll, then Close":
		polling, cancel := context.WithCancel(p.w.t.Context())
		p.stop = cancel
		return func(context.Context) error { return p.poll(polling) }
	}
	handle := func(ctx context.Context, m *consumer.Message) error { return p.handle(ctx, m.Value) }
	return func(ctx context.Context) error { return c.Run(ctx, handle) }
}

func (p *pod) handleLater(ctx context.Context, m *consumer.Message) error {
	ack := m.Defer()
	go func() { ack(p.handle(ctx, m.Value)) }()
	return nil
}

func (p *pod) handleBatch(ctx context.Context, b *consumer.Batch) (err error) {
	for i := range b.Messages {
		err = errors.Join(err, p.handle(ctx, b.Messages[i].Value))
	}
	return err
}

func (p *pod) poll(ctx context.Context) error {
	for {
		batches, err := p.consumer.Poll(ctx, 100)
		if err != nil {
			return p.consumer.Close()
		}
		for _, b := range batches {
			_ = p.handleBatch(context.WithoutCancel(ctx), b) // fails only by its context
		}
	}
}

func (p *pod) openSaramaGroup(cfg consumer.Config) func(context.Context) error {
	cfg.Sarama.Consumer.Offsets.Initial = sarama.OffsetOldest
	g, err := saramagroup.Options{
		HandOver: true, Revision: cfg.Revision, Callbacks: cfg.Callbacks, Logger: cfg.Logger, Assignors: cfg.Assignors,
		Configure: func(c *consumer.Config) { c.CloseTimeout = cfg.CloseTimeout },
	}.NewConsumerGroup(cfg.Brokers, cfg.Group, cfg.Sarama)
	if err != nil {
		p.w.t.Fatal(err)
	}
	p.ready = g.(saramagroup.Group).Ready
	closed := make(chan error, 1)
	p.stop = sync.OnceFunc(func() { go func() { closed <- g.Close() }() })
	return func(ctx context.Context) error {
		var err error
		for err == nil && ctx.Err() == nil {
			err = g.Consume(ctx, cfg.Topics, p)
		}
		p.stop()
		return <-closed
	}
}

func (p *pod) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (p *pod) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (p *pod) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		err := p.handle(context.Background(), m.Value)
		if err != nil {
			return err
		}
		s.MarkMessage(m, "")
	}
	return nil
}
