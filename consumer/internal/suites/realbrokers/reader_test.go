//go:build kafka

package realbrokers_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// kafkaReader tests a Reader on a real broker, with transactions, compaction,
// timestamps and commits.
func kafkaReader(t *testing.T, c *realCluster) {
	ends := func(t *testing.T, cfg consumer.ReaderConfig, want []int64, next int64) {
		t.Helper()
		r := read(t, cfg, nil)
		r.Completes()
		if got := r.Of(cfg.Ranges[0].Topic + "-0"); want != nil && !slices.Equal(got, want) {
			t.Errorf("it reads %v, wanted %v", got, want)
		}
		if p := r.Progress()[0]; p.Position != next {
			t.Errorf("it tells %+v, wanted %d", p, next)
		}
	}
	uncommitted := func(cfg consumer.ReaderConfig) consumer.ReaderConfig {
		cfg.ReadUncommitted = true
		return cfg
	}
	t.Run("transactions", func(t *testing.T) {
		c.Create(t, "txn", 1)
		cfg := readerConfig(c.Addrs(), consumer.Range{Topic: "txn", To: now})
		kafkaTransact(t, c.Client, "a", 2, sarama.SyncProducer.CommitTxn)
		ends(t, cfg, []int64{0, 1}, 3)
		kafkaTransact(t, c.Client, "b", 2, sarama.SyncProducer.AbortTxn)
		ends(t, uncommitted(cfg), []int64{0, 1, 3, 4}, 6)
		ends(t, cfg, []int64{0, 1}, 6)

		open := kafkaTransact(t, c.Client, "c", 2, nil)
		c.Produce(t, "txn", 0, "behind it")
		ends(t, uncommitted(cfg), []int64{0, 1, 3, 4, 6, 7, 8}, 9)
		stable := consumer.Range{Topic: "txn", To: consumer.End{To: consumer.ToLastStable}}
		ends(t, readerConfig(c.Addrs(), stable), []int64{0, 1}, 6)

		cfg.StalledAfter = 2 * time.Second
		waiting := read(t, cfg, nil)
		waiting.Sees("the wait", func(e consumer.Event) bool {
			trouble, ok := e.(consumer.ReadTrouble)
			return ok && errors.Is(trouble.Err, consumer.ErrOpenTransaction)
		})
		if err := open.AbortTxn(); err != nil {
			t.Fatal(err)
		}
		waiting.Completes()
		if got, want := waiting.Of("txn-0"), []int64{0, 1, 8}; !slices.Equal(got, want) {
			t.Errorf("offsets after the abort = %v, want %v", got, want)
		}
	})
	t.Run("compaction", func(t *testing.T) {
		c.Create(t, "cleaned", 1, "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0.001", "delete.retention.ms=0", "max.compaction.lag.ms=100")
		write := func(value sarama.Encoder) {
			t.Helper()
			if _, _, err := c.Producer.SendMessage(&sarama.ProducerMessage{Topic: "cleaned", Key: sarama.StringEncoder("key"), Value: value}); err != nil {
				t.Fatal(err)
			}
		}
		for range 20 {
			write(sarama.StringEncoder("value"))
			write(nil)
		}
		var left []int64
		embeddedtest.Eventually(t, "most records are gone", func() bool {
			write(nil) // roll the log segment, so that earlier records can be compacted
			// Compaction leaves the log's start alone, so offset 0 is no error.
			whole := consumer.Range{Topic: "cleaned", From: callbacks.Start{From: callbacks.FromOffset}, To: now}
			r := read(t, readerConfig(c.Addrs(), whole), nil)
			r.Completes()
			left = r.Of("cleaned-0")
			return len(left) < 10
		})
		end, err := c.GetOffset("cleaned", 0, sarama.OffsetNewest)
		if err != nil {
			t.Fatal(err)
		}
		for last := range end + 1 { // some of these offsets were compacted away
			ends(t, readerConfig(c.Addrs(), consumer.Range{Topic: "cleaned", To: toOffset(last)}), nil, last)
		}
	})
	t.Run("times", func(t *testing.T) {
		c.Create(t, "times", 1)
		from := time.Now().Add(-time.Hour).Truncate(time.Minute)
		for n := range 6 {
			if _, _, err := c.Producer.SendMessage(&sarama.ProducerMessage{Topic: "times", Value: sarama.StringEncoder("value"), Timestamp: from.Add(time.Duration(n) * time.Minute)}); err != nil {
				t.Fatal(err)
			}
		}
		ends(t, readerConfig(c.Addrs(), consumer.Range{Topic: "times", From: fromTime(from.Add(time.Minute)), To: toTime(from.Add(3 * time.Minute))}), []int64{1, 2}, 3)
		ends(t, readerConfig(c.Addrs(), consumer.Range{Topic: "times", From: fromTime(from.Add(150 * time.Second)), To: toTime(time.Now())}), []int64{3, 4, 5}, 6)
	})
	t.Run("commits", func(t *testing.T) {
		c.Create(t, "stored", 1)
		c.Produce(t, "stored", 0, "a", "b", "c", "d")
		cfg := readerConfig(c.Addrs(), consumer.Range{Topic: "stored", To: toOffset(3)})
		cfg.Group = "copy"
		ends(t, cfg, []int64{0, 1, 2}, 3)
		cfg.Ranges[0].To = now
		ends(t, cfg, []int64{3}, 4)
		member := start(t, "a", config(c.Addrs(), "copy", "stored"), nil)
		embeddedtest.Eventually(t, "the group has a member", func() bool { return len(member.Owned()) > 0 })
		cfg.Ranges[0].From = earliest
		if err := read(t, cfg, nil).Result(); !errors.Is(err, consumer.ErrGroupHasMembers) {
			t.Errorf("it ends with %v", err)
		}
	})
	t.Run("made anew", func(t *testing.T) {
		c.Create(t, "anew", 2)
		c.Produce(t, "anew", 0, "a", "b")
		cfg := readerConfig(c.Addrs(), consumer.Range{Topic: "anew"})
		cfg.WaitMissing = true
		r := read(t, cfg, nil)
		r.Awaits("it has caught up", func() bool { return len(r.Noted()) == 2 })
		if err := c.Admin.DeleteTopic("anew"); err != nil {
			t.Fatal(err)
		}
		embeddedtest.Eventually(t, "it is made anew", func() bool {
			return c.Admin.CreateTopic("anew", &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 1}, false) == nil
		})
		c.Await(t, "anew", 1)
		c.Produce(t, "anew", 0, "c")
		r.Awaits("the new one is read", func() bool { return slices.Equal(r.Of("anew-0"), []int64{0, 1, 0}) })
	})
}

// kafkaTransact writes records to the topic "txn" in a transaction. It then
// calls the end function to commit or abort. If that function is nil, the
// transaction stays open.
func kafkaTransact(
	t *testing.T, c *kafkatest.Client, id string, records int, end func(sarama.SyncProducer) error,
) sarama.SyncProducer {
	t.Helper()
	p := c.Transactional(t, id)
	t.Cleanup(func() { _ = p.Close() })
	if err := p.BeginTxn(); err != nil {
		t.Fatal(err)
	}
	for range records {
		if _, _, err := p.SendMessage(&sarama.ProducerMessage{Topic: "txn", Value: sarama.StringEncoder("v")}); err != nil {
			t.Fatal(err)
		}
	}
	if end == nil {
		return p
	}
	before, err := c.GetOffset("txn", 0, sarama.OffsetNewest)
	if err != nil {
		t.Fatal(err)
	}
	if err := end(p); err != nil {
		t.Fatal(err)
	}
	embeddedtest.Eventually(t, "the end of the transaction is written", func() bool {
		after, err := c.GetOffset("txn", 0, sarama.OffsetNewest)
		return err == nil && after > before
	})
	return p
}

// kafkaReaderBrokers reads a range while the brokers are killed one after
// another. Each record must be handled once, in order, and Run must return at
// the end of the range.
func kafkaReaderBrokers(t *testing.T, c *realCluster) {
	const partitions = 4
	n := 200 * int64(kafkatest.Turns())
	c.Create(t, "orders", partitions, "min.insync.replicas=2")
	cfg := readerConfig(c.Addrs(), consumer.Range{Topic: "orders", To: toOffset(n)})
	cfg.Group = "copy"
	var handled atomic.Int64
	r := read(t, cfg, func(context.Context, *consumer.Message) error { handled.Add(1); return nil })
	produced := make(chan error, 1)
	go func() {
		var err error
		for range n {
			var list []*sarama.ProducerMessage
			for p := range int32(partitions) {
				list = append(list, &sarama.ProducerMessage{Topic: "orders", Partition: p, Value: sarama.StringEncoder("value")})
			}
			err = errors.Join(err, c.Producer.SendMessages(list))
			time.Sleep(5 * time.Millisecond) // produce slowly, so that brokers are killed during production
		}
		produced <- err
	}()
	for id := range kafkatest.Turns() {
		had := handled.Load()
		r.Awaits("it reads on", func() bool { return handled.Load() > had || handled.Load() >= partitions*n })
		c.Kill(id)
		time.Sleep(time.Second)
		c.Restart(id)
	}
	if err := <-produced; err != nil {
		t.Fatal(err) // after a failed send, the log may hold duplicates
	}
	r.Completes()
	for p := range partitions {
		r.Wants(fmt.Sprintf("orders-%d", p), 0, n)
	}
}
