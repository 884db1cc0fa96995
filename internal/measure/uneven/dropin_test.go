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
