//go:build kafka

package table_test

import (
	"fmt"
	"io"
	"log/slog"
	"maps"
	"strconv"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/table"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// A table must have the latest values despite concurrent writes and compaction.
func TestKafkaTable(t *testing.T) {
	const keys = 20
	k := kafkatest.Start(t, kafkatest.Config{Properties: map[string]string{"log.cleaner.backoff.ms": "200"}})
	c := k.Client()
	c.Create(t, "prices", 3, "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0.001", "delete.retention.ms=0", "max.compaction.lag.ms=100")
	want := map[string]int{}
	written := 0
	write := func() {
		t.Helper()
		var list []*sarama.ProducerMessage
		for range keys {
			key := (written * 7) % keys
			m := &sarama.ProducerMessage{Topic: "prices", Partition: int32(key % 3), Key: sarama.StringEncoder(strconv.Itoa(key))}
			delete(want, strconv.Itoa(key))
			if written%3 > 0 {
				m.Value = sarama.StringEncoder(strconv.Itoa(written))
				want[strconv.Itoa(key)] = written
			}
			list = append(list, m)
			written++
		}
		if err := c.Producer.SendMessages(list); err != nil {
			t.Fatal(err)
		}
	}
	config := table.Config[string, int]{
		Brokers: k.Addrs(), Topic: "prices", Key: table.String, Value: func(b []byte) (int, error) { return strconv.Atoi(string(b)) },
		Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
	}
	records := 0
	counted := config
	counted.Value = func(b []byte) (int, error) { records++; return strconv.Atoi(string(b)) }
	counted.Partitions = []int32{0}
	follows, _ := run(t, config)
	wait(t, follows)
	embeddedtest.Eventually(t, "most of the topic is compacted away", func() bool {
		write()
		prices, _ := run(t, config)
		wait(t, prices)
		wants(t, prices, want)
		_ = prices.Close()
		records = 0
		one, _ := run(t, counted)
		wait(t, one)
		_ = one.Close()
		return written > 10*keys && records < written/3/3
	})
	embeddedtest.Eventually(t, "the one that follows has it too", func() bool { return maps.Equal(follows.Snapshot().Values, want) })
	leader, err := c.Leader("prices", 1)
	if err != nil {
		t.Fatal(err)
	}
	k.Stop(0)
	time.Sleep(100 * time.Millisecond)
	k.Restart(0)
	c.Await(t, "prices", 3)
	write()
	embeddedtest.Eventually(t, fmt.Sprintf("it goes on after the restart of broker %d", leader.ID()), func() bool { return maps.Equal(follows.Snapshot().Values, want) })
}
