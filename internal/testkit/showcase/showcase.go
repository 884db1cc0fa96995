// Package showcase runs the examples' members on an in-process cluster.
package showcase

import (
	"context"
	"log"
	"log/slog"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
)

// Cluster starts an in-process cluster that has the topics. The caller must
// close it.
func Cluster(ctx context.Context, topics ...embedded.Topic) (*embedded.Cluster, error) {
	cluster, err := embedded.Start(ctx, embedded.Options{})
	if err != nil {
		return nil, err
	}
	if err := cluster.Create(ctx, topics...); err != nil {
		cluster.Close()
		return nil, err
	}
	return cluster, nil
}

// MustCluster is like [Cluster], but ends the program after an error.
func MustCluster(topics ...embedded.Topic) *embedded.Cluster {
	cluster, err := Cluster(context.Background(), topics...)
	if err != nil {
		log.Fatal(err)
	}
	return cluster
}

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
	return c, Go(c, func() error { return run(c) }), nil
}

// Go calls run, which runs the consumer, on a new goroutine. The returned
// function stops the consumer and returns run's error. Call it only once.
func Go(c *consumer.Consumer, run func() error) (stop func() error) {
	result := make(chan error, 1)
	go func() { result <- run() }()
	return func() error {
		c.Stop()
		return <-result
	}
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
	return cluster.Send(cluster.Config("shop"), messages)
}
