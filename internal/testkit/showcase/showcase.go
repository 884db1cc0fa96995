// Package showcase runs the examples' members on an in-process cluster.
package showcase

import (
	"log/slog"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
)

// Start creates a consumer that rebalances quickly and logs nothing. It calls
// the run function with that consumer on a new goroutine. The returned function
// stops the consumer and returns run's error. Call the returned function only
// once.
func Start(cfg consumer.Config, run func(*consumer.Consumer) error) (
	c *consumer.Consumer, stop func() error, err error,
) {
	cfg.HeartbeatInterval, cfg.HandOver.After = 50*time.Millisecond, 50*time.Millisecond
	cfg.Logger = slog.New(slog.DiscardHandler)
	c, err = consumer.New(cfg)
	if err != nil {
		return nil, nil, err
	}
	result := make(chan error, 1)
	go func() { result <- run(c) }()
	return c, func() error {
		c.Stop()
		return <-result
	}, nil
}

// Message returns a record for [Produce].
func Message(topic, key, value string) *sarama.ProducerMessage {
	return &sarama.ProducerMessage{Topic: topic, Key: sarama.StringEncoder(key), Value: sarama.StringEncoder(value)}
}

// Produce writes record(0) to record(n-1), partitioned by the hash of the key.
func Produce(cluster *embedded.Cluster, n int, record func(i int) *sarama.ProducerMessage) error {
	messages := make([]*sarama.ProducerMessage, n)
	for i := range messages {
		messages[i] = record(i)
	}
	conf := cluster.Config("shop")
	conf.Producer.Return.Successes = true
	return cluster.Send(conf, messages)
}
