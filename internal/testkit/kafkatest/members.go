package kafkatest

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
)

// Console runs Kafka's console consumer until leave is called or the test ends.
// It then kills the consumer and passes the consumer's output to the read
// callback, which may be nil.
func (c *Cluster) Console(t testing.TB, read func(out string), args ...string) (leave func()) {
	return member(t, func(ctx context.Context) {
		out, err := c.ConsoleConsumer(ctx, args...)
		if ctx.Err() == nil {
			t.Errorf("%q: %s, %v", args, out, err)
		}
		if read != nil {
			read(out)
		}
	})
}

// Sarama runs a Sarama group member until leave is called or the test ends.
func (c *Cluster) Sarama(t testing.TB, conf *sarama.Config, group string, topics []string, h sarama.ConsumerGroupHandler) (leave func()) {
	t.Helper()
	conf.Version = sarama.MaxVersion
	conf.Consumer.Group.Heartbeat.Interval = 200 * time.Millisecond
	g, err := sarama.NewConsumerGroup(c.Addrs(), group, conf)
	if err != nil {
		t.Fatal(err)
	}
	return member(t, func(ctx context.Context) {
		for ctx.Err() == nil {
			_ = g.Consume(ctx, topics, h) // after an error, the test fails because the group never becomes stable
		}
		_ = g.Close()
	})
}

// member calls run in the background until leave is called or the test ends.
// leave waits for run to return.
func member(t testing.TB, run func(context.Context)) (leave func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	leave = sync.OnceFunc(func() {
		cancel()
		running.Wait()
	})
	t.Cleanup(leave)
	return leave
}
