package main

import (
	"context"
	"errors"
	"time"

	"github.com/IBM/sarama"
)

// saramaVersion returns one version of the Sarama-based service. The versions
// differ only in their consumer group constructor.
func saramaVersion(name string, newGroup func([]string, string, *sarama.Config) (sarama.ConsumerGroup, error)) version {
	return version{name, func(ctx context.Context, brokers []string, process func([]byte) error) error {
		group, err := newGroup(brokers, "billing", saramaConfig())
		if err != nil {
			return err
		}
		for err == nil && ctx.Err() == nil { // Consume returns at every rebalance
			err = group.Consume(ctx, []string{"orders"}, handler{process})
		}
		return errors.Join(err, group.Close())
	}}
}

func saramaConfig() *sarama.Config {
	config := sarama.NewConfig()
	config.Version = sarama.V3_6_0_0
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Group.Heartbeat.Interval = 500 * time.Millisecond
	return config
}

type handler struct{ process func([]byte) error }

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case m, open := <-claim.Messages():
			if !open {
				return nil
			}
			if err := h.process(m.Value); err != nil {
				return err
			}
			session.MarkMessage(m, "")
		case <-session.Context().Done(): // do not work off Sarama's buffer while the group waits
			return nil
		}
	}
}
