package main

import (
	"context"
	"errors"

	"github.com/IBM/sarama"
)

// saramaClient returns Sarama's ConsumerGroup with a strategy. Strategies keep
// state, so each member gets a new one.
func saramaClient(newStrategy func() sarama.BalanceStrategy) client {
	start := func(m *member) (func() error, error) { return startSarama(m, newStrategy()) }
	return client{"sarama/" + newStrategy().Name(), start}
}

func saramaConfig() *sarama.Config {
	conf := sarama.NewConfig()
	conf.Version = sarama.MaxVersion
	conf.Consumer.Offsets.Initial = sarama.OffsetOldest
	return conf
}

func startSarama(self *member, strategy sarama.BalanceStrategy) (stop func() error, err error) {
	conf := saramaConfig()
	conf.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{strategy}
	if self.link != nil {
		self.link.install(conf)
	}
	if self.heartbeat > 0 {
		conf.Consumer.Group.Heartbeat.Interval = self.heartbeat
	}

	group, err := sarama.NewConsumerGroup(self.brokers, self.topic, conf)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil { // Consume returns after an eager rebalance or an error
			err := group.Consume(ctx, []string{self.topic}, saramaHandler{self})
			if errors.Is(err, sarama.ErrClosedConsumerGroup) {
				return
			}
		}
	}()

	return func() error {
		cancel()
		<-done
		return group.Close()
	}, nil
}

// A saramaHandler reports the start and end of each claim as assign and revoke
// callbacks.
type saramaHandler struct{ m *member }

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h saramaHandler) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	h.m.assign(claim.Partition())
	for message := range claim.Messages() {
		h.m.deliver(message.Partition, message.Offset)
		s.MarkMessage(message, "")
	}
	h.m.revoke(claim.Partition())
	return nil
}
