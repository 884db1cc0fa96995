package main

import (
	"context"
	"errors"

	"github.com/IBM/sarama"
)

// saramaClients returns Sarama's ConsumerGroup with a cooperative and an eager
// strategy. Sarama's Commit method returns no result, so failed commits are
// counted from the group's error channel.
func saramaClients() []client {
	start := func(strategy func() sarama.BalanceStrategy) func(context.Context, *member) (running, error) {
		return func(_ context.Context, m *member) (running, error) { return startSarama(m, strategy()) }
	}
	return []client{
		{"sarama/cooperative-sticky", []commits{commitAuto, commitSync}, start(sarama.NewBalanceStrategyCooperativeSticky)},
		{"sarama/sticky", []commits{commitAuto}, start(sarama.NewBalanceStrategySticky)},
	}
}

func saramaConfig() *sarama.Config {
	conf := sarama.NewConfig()
	conf.Version = sarama.MaxVersion
	conf.Consumer.Offsets.Initial = sarama.OffsetOldest
	return conf
}

func startSarama(self *member, strategy sarama.BalanceStrategy) (running, error) {
	conf := saramaConfig()
	conf.Consumer.Return.Errors = true
	conf.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{strategy}
	conf.Consumer.Group.InstanceId = self.instance
	if self.link != nil {
		self.link.install(conf)
	}
	if self.heartbeat > 0 {
		conf.Consumer.Group.Heartbeat.Interval = self.heartbeat
	}

	group, err := sarama.NewConsumerGroup(self.brokers, self.group, conf)
	if err != nil {
		return running{}, err
	}

	// Sarama's commits return no error. Their failures arrive on this channel,
	// which Close closes.
	listening := make(chan struct{})
	go func() {
		defer close(listening)
		for err := range group.Errors() {
			var consumerErr *sarama.ConsumerError
			if errors.As(err, &consumerErr) && consumerErr.Topic != "" { // errors without a topic concern the group
				self.commitFailed(err)
			}
		}
	}()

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

	return running{stop: func() error {
		cancel()
		<-done
		err := group.Close()
		<-listening
		return err
	}}, nil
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
		h.m.generation(s.GenerationID())
		s.MarkMessage(message, "")
		if h.m.commits == commitSync && message.Partition == syncPartition {
			s.Commit()
		}
	}
	h.m.revoke(claim.Partition())
	return nil
}
