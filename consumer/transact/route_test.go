package transact_test

import (
	"errors"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestManualPartitionOfAGrownTopic(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, 1, 2)
		cfg := config(c, "a")
		cfg.Consumer.Sarama.Producer.Partitioner = sarama.NewManualPartitioner
		a := start(t, cfg, copyingTo(func(offset int64, m *sarama.ProducerMessage) { m.Partition = int32(offset) }))
		waitCommitted(t, c, 1, 2)

		if err := embeddedtest.Admin(t, c).CreatePartitions(out, 3, nil, false); err != nil {
			t.Fatal(err)
		}
		embeddedtest.Produce(t, c, in, 0, 1)
		waitCommitted(t, c, 1, 3)
		embeddedtest.Produce(t, c, in, 0, 1)

		if err := a.Result(); !errors.Is(err, sarama.ErrInvalidPartition) {
			t.Errorf("Run() = %v, want ErrInvalidPartition for partition 3 of 3", err)
		}
	})
}

func TestOutputRecreatedWithFewerPartitions(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, 1, 10)
		cfg := config(c, "a")
		cfg.Consumer.Sarama.Producer.Partitioner = sarama.NewRoundRobinPartitioner
		start(t, cfg, copying)
		waitCommitted(t, c, 1, 10)

		admin := embeddedtest.Admin(t, c)
		if err := admin.DeleteTopic(out); err != nil {
			t.Fatal(err)
		}
		createOutput(t, admin, out, 1, 1<<20)
		additions := countRequests(c, kmsg.AddPartitionsToTxn)
		embeddedtest.Produce(t, c, in, 0, 10)
		waitCommitted(t, c, 1, 20)

		if got := additions.Load(); got != 2 {
			t.Errorf("the session sent %d AddPartitionsToTxn requests, want one for each set of partitions", got)
		}
		if got := read(t, c.Addrs(), c.Config("reader"), sarama.ReadCommitted); len(got) != 10 {
			t.Errorf("the new topic has %d records, want 10", len(got))
		}
	})
}

// A coordinator may learn of a new topic later than the other brokers.
func TestOutputUnknownToTheCoordinator(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, 1, 10)
		answer(t, c, kmsg.AddPartitionsToTxn, 3, func(r kmsg.Request) kmsg.Response {
			response := r.ResponseKind().(*kmsg.AddPartitionsToTxnResponse)
			unknown := []kmsg.AddPartitionsToTxnResponseTopicPartition{{ErrorCode: kerr.UnknownTopicOrPartition.Code}}
			response.Topics = []kmsg.AddPartitionsToTxnResponseTopic{{Topic: out, Partitions: unknown}}
			return response
		})

		a := start(t, config(c, "a"), copying)
		waitCommitted(t, c, 1, 10)

		a.awaitCaughtUp()
		once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: 10})
	})
}
