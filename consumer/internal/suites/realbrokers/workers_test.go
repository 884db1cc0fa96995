//go:build kafka

package realbrokers_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// With Workers, a commit's metadata lists the records that finished out of
// order. A real broker stores that list, up to offset.metadata.max.bytes. It
// also reports the leader epochs that the next owner uses to identify those
// records.
func TestKafkaWorkers(t *testing.T) {
	t.Parallel()
	c := startKafka(t, kafkatest.Config{Properties: map[string]string{
		"offset.metadata.max.bytes": "200", "group.coordinator.rebalance.protocols": "classic",
	}})
	t.Run("consumer protocol off", func(t *testing.T) { protocolOff(t, c) })
	for topic, records := range map[string]int{"fits": 40, "exceeds": 400} {
		c.Create(t, topic, 1)
		c.fill(t, topic, 1, records)
		cfg := named(c, "a", topic, topic)
		cfg.Workers, cfg.Failure.Retries = 4, -1
		cfg.Parallel.Key = func(m *consumer.Message) []byte { return fmt.Append(nil, m.Offset%2) }
		a := start(t, "a", cfg, func(_ context.Context, m *consumer.Message) error {
			if m.Offset == 2 {
				return errors.New("holds up the even offsets")
			}
			return nil
		})
		finished := records/2 + 1
		a.WaitRecords(finished)
		a.Closes()
		b := start(t, "b", cfg, nil)
		eventually(t, "the commit of all records", func() (string, bool) {
			got, err := c.committed(topic, topic, 1)
			return fmt.Sprint(got, err), got[0] == int64(records)
		})
		b.Closes()
		if topic == "fits" {
			onceEach(t, records, a, b)
		} else if repeats := finished + len(b.Handled()) - records; repeats <= 0 || repeats >= finished-1 {
			t.Errorf("%d of %d records were repeated, want only those that did not fit", repeats, finished)
		}
	}
}
