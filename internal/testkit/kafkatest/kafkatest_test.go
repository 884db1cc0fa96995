//go:build kafka

package kafkatest_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// read checks that a topic has exactly these values at its start.
func read(t *testing.T, c sarama.Client, topic string, values ...string) {
	t.Helper()
	consumer, err := sarama.NewConsumerFromClient(c)
	if err != nil {
		t.Fatal(err)
	}
	defer consumer.Close()
	p, err := consumer.ConsumePartition(topic, 0, sarama.OffsetOldest)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	for _, want := range values {
		select {
		case m := <-p.Messages():
			if string(m.Value) != want {
				t.Errorf("read %s, wanted %s", m.Value, want)
			}
		case <-time.After(30 * time.Second):
			t.Fatalf("%s was not read", want)
		}
	}
}

// timed runs fn and logs its duration.
func timed(t *testing.T, what string, fn func()) {
	t.Helper()
	start := time.Now()
	fn()
	t.Logf("%s: %v", what, time.Since(start).Round(time.Millisecond))
}

// Produced records survive a graceful shutdown and a crash, and Kafka's tools
// can read them.
func TestOneBroker(t *testing.T) {
	var c *kafkatest.Cluster
	timed(t, "start", func() {
		c = kafkatest.Start(t, kafkatest.Config{Properties: map[string]string{"log.retention.hours": "1"}})
	})
	first := c.Client()
	first.Create(t, "t", 1)
	first.Produce(t, "t", 0, "one")
	read(t, first, "t", "one")
	timed(t, "stop", func() { c.Stop(0) })
	timed(t, "restart", func() { c.Restart(0) })
	second := c.Client()
	second.Produce(t, "t", 0, "two")
	timed(t, "kill", func() { c.Kill(0) })
	timed(t, "restart after kill", func() { c.Restart(0) })
	third := c.Client()
	read(t, third, "t", "one", "two")

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	timed(t, "console consumer", func() {
		out, err := c.ConsoleConsumer(ctx, "--topic", "t", "--group", "g", "--from-beginning", "--max-messages", "2")
		if err != nil || out != "one\ntwo\n" {
			t.Errorf("console consumer: %q, %v", out, err)
		}
	})
	timed(t, "consumer groups", func() {
		out, err := c.ConsumerGroups(ctx, "--describe", "--group", "g", "--offsets")
		if err != nil || !strings.Contains(out, "CURRENT-OFFSET") || !strings.Contains(out, "g ") {
			t.Errorf("consumer groups: %s, %v", out, err)
		}
		t.Log(out)
	})
	if out, err := c.ConsumerGroups(ctx, "--nosuch"); err == nil || !strings.Contains(err.Error(), "nosuch") {
		t.Errorf("a wrong option: %s, %v", out, err)
	}
}

// The cluster keeps working after one of three brokers is killed, and the
// killed broker can restart.
func TestThreeBrokers(t *testing.T) {
	var c *kafkatest.Cluster
	timed(t, "start", func() { c = kafkatest.Start(t, kafkatest.Config{Brokers: 3}) })
	cl := c.Client()
	cl.Create(t, "t", 1)
	cl.Produce(t, "t", 0, "one")
	leader, err := cl.Leader("t", 0)
	if err != nil {
		t.Fatal(err)
	}
	killed := int(leader.ID())
	c.Kill(killed)
	timed(t, "others go on", c.Wait)
	timed(t, "produce after kill", func() { cl.Produce(t, "t", 0, "two") })
	timed(t, "restart", func() { c.Restart(killed) })
	back, err := sarama.NewClient(c.Addrs()[killed:killed+1], kafkatest.ClientConfig())
	if err != nil {
		t.Fatal(err)
	}
	defer back.Close()
	read(t, back, "t", "one", "two")
}
