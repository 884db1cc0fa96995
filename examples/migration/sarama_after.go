package main

import (
	"context"

	"github.com/assignkit/assignkit/consumer"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func saramaBridge(ctx context.Context, brokers []string, process func([]byte) error) error {
	c, err := consumer.New(consumer.Config{
		Brokers: brokers, Group: "billing", Topics: []string{"orders"},
		Sarama: saramaConfig(),
		Assignors: []strategy.Assignor{
			strategy.Cooperative(sticky.Assignor{}),
			rangeassign.Assignor{Even: true}, // "range", which the old members offer
		},
	})
	if err != nil {
		return err
	}
	return consumer.SaramaHandler(handler{process}).Run(c.CloseOn(ctx, nil), c)
}

func saramaAfter(ctx context.Context, brokers []string, process func([]byte) error) error {
	c, err := consumer.New(consumer.Config{
		Brokers: brokers, Group: "billing", Topics: []string{"orders"},
		Sarama: saramaConfig(),
	})
	if err != nil {
		return err
	}
	ctx = c.CloseOn(ctx, nil) // hands partitions over; cancelling Run would not
	return c.Run(ctx, func(_ context.Context, m *consumer.Message) error {
		return process(m.Value) // nil marks the record
	})
}
