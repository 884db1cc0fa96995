//go:build kafka

package realbrokers_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
)

func kafkaApplication(t *testing.T, c *realCluster) {
	c.tryAtOnce(t, []sharedTest{
		{"pause and seek", func(t *testing.T, c *realCluster) { kafkaPauseAndSeek(t, c, "reread") }},
		{"pause and seek with the consumer protocol", func(t *testing.T, c *realCluster) {
			kafkaPauseAndSeek(t, c.consumerProtocol(), "reread-848")
		}},
		{"dead letters", kafkaDeadLetters},
		{"dead letters in a rejected batch", kafkaRejectedBatch},
	})
}

// The first time that the handler sees every fifth record, it pauses the
// partition and seeks back to that record.
func kafkaPauseAndSeek(t *testing.T, c *realCluster, topic string) {
	c.Create(t, topic, 2)
	c.fill(t, topic, 2, 120)
	cfg := named(c, "a", topic, topic)
	cfg.Workers = 8
	cfg.Parallel.Key = func(m *consumer.Message) []byte { return fmt.Append(nil, m.Offset%7) }
	cfg.Failure.Backoff = time.Millisecond
	client, err := consumer.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var sought sync.Map
	read := newTally()
	go client.Run(t.Context(), func(_ context.Context, m *consumer.Message) error {
		time.Sleep(time.Duration(m.Offset%3) * time.Millisecond)
		record, at := recordName(topic, m.Partition, m.Offset), m.At()
		if _, again := sought.LoadOrStore(record, true); again || m.Offset%5 != 4 {
			read.add("a", record)
			return nil
		}
		here := callbacks.Start{From: callbacks.FromOffset, Offset: m.Offset}
		err := errors.Join(client.Pause(at), client.Seek(at, here))
		time.AfterFunc(5*time.Millisecond, func() { client.Resume(at) })
		return err
	})
	c.waitCommitted(t, topic, topic, 2)
	read.once(t, topic, c.ends(t, topic, 2))
}

// createLimited creates a topic with one partition and a max.message.bytes.
func createLimited(t *testing.T, c *realCluster, topic, limit string) {
	t.Helper()
	admin, err := sarama.NewClusterAdmin(c.Addrs(), sarama.NewConfig())
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()

	err = admin.CreateTopic(topic, &sarama.TopicDetail{
		NumPartitions: 1, ReplicationFactor: 1, ConfigEntries: map[string]*string{"max.message.bytes": &limit},
	}, false)
	if err != nil {
		t.Fatal(err)
	}
}

func kafkaDeadLetters(t *testing.T, c *realCluster) {
	const topic = "letters"
	c.Create(t, topic, 1)
	createLimited(t, c, "letters-dead", "2000")
	noise := make([]byte, 3000)
	rand.Read(noise)
	c.Produce(t, topic, 0, string(noise), "small", strings.Repeat("fits when compressed ", 300))
	reject := func(context.Context, *consumer.Message) error { return consumer.Permanent(errors.New("malformed")) }

	cfg := named(c, "a", topic, topic)
	cfg.Failure.Then, cfg.Failure.DeadLetter = consumer.ThenSkip, consumer.DeadLetterTo("no-such")
	if err := start(t, "a", cfg, reject).Result(); !errors.Is(err, sarama.ErrUnknownTopicOrPartition) {
		t.Errorf("with a missing topic, Run returned %v", err)
	}

	cfg.Failure.DeadLetter = consumer.DeadLetterTo("letters-dead")
	b := start(t, "b", cfg, reject)
	c.waitCommitted(t, topic, topic, 1)
	b.Closes()
	var got []string
	reader, err := consumer.NewReader(consumer.ReaderConfig{
		Brokers: c.Addrs(), Ranges: []consumer.Range{{Topic: "letters-dead", To: consumer.End{To: consumer.ToNow}}},
	})
	if err == nil {
		err = reader.Run(t.Context(), func(_ context.Context, m *consumer.Message) error {
			h := m.Headers()
			got = append(got, fmt.Sprintf("%t %.5s %s %s %s",
				m.Key == nil, m.Value, h[0].Value, h[2].Value, h[4].Value))
			return nil
		})
	}
	want := []string{"true small letters 1 malformed", "true fits  letters 2 malformed"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("read %q and %v, want %q", got, err, want)
	}
}

// The dead-letter topic's max.message.bytes allows a single record, but not a
// batch of several.
func kafkaRejectedBatch(t *testing.T, c *realCluster) {
	const topic, records = "batched", 60
	c.Create(t, topic, 1)
	c.Produce(t, topic, 0, slices.Repeat([]string{strings.Repeat("x", 5000)}, records)...)
	createLimited(t, c, "batched-dead", "8000")
	cfg := named(c, "a", topic, topic)
	cfg.Workers = 32
	cfg.Failure.Then, cfg.Failure.DeadLetter = consumer.ThenSkip, consumer.DeadLetterTo("batched-dead")
	a := start(t, "a", cfg, func(context.Context, *consumer.Message) error { return errors.New("malformed") })
	c.waitCommitted(t, topic, topic, 1)
	a.Closes()
	if c.ends(t, "batched-dead", 1)[0] != records {
		t.Errorf("the dead-letter topic ends at %v, want %d", c.ends(t, "batched-dead", 1), records)
	}
}
