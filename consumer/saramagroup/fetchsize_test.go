package saramagroup_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// A fetchSizeCase is a topic that can be read without waiting for MaxWaitTime.
// Each record is a batch of its own.
type fetchSizeCase struct {
	fetchDefault, fetchMin int32
	partitions             int32
	size                   int           // bytes per record
	records                int           // records per partition
	wanted                 int64         // records to read per partition; the rest may be less than Fetch.Min
	work                   time.Duration // time per record, multiplied by the partition's number
	live                   bool          // the records are written after the claims have begun
}

var fetchSizeCases = map[string]fetchSizeCase{
	"Default of 1":    {fetchDefault: 1, fetchMin: 1, partitions: 8, size: 2000, records: 50, wanted: 50},
	"Default of 100":  {fetchDefault: 100, fetchMin: 1, partitions: 8, size: 2000, records: 50, wanted: 50},
	"Default of 1024": {fetchDefault: 1024, fetchMin: 1, partitions: 8, size: 2000, records: 50, wanted: 50},
	"Default of 100, live": {
		fetchDefault: 100, fetchMin: 1, partitions: 8, size: 2000, records: 50, wanted: 50, live: true,
	},
	"Min above half of the partition buffer": {
		fetchDefault: 8 << 20, fetchMin: 3 << 20, partitions: 1, size: 512 << 10, records: 40, wanted: 30,
	},
	"Min that takes several partitions": {
		fetchDefault: 1 << 20, fetchMin: 3 << 20, partitions: 4, size: 250 << 10, records: 40, wanted: 30,
		work: 20 * time.Millisecond,
	},
}

// The in-process broker ignores Fetch.Min once one partition is at its limit.
// Only TestKafkaFetchSizes shows a wait for Fetch.Min.
func TestFetchSizes(t *testing.T) {
	tune.Slow(t)
	t.Parallel()
	for name, fc := range fetchSizeCases {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) { fc.run(t, embeddedCluster(t)) })
	}
}

// Sarama is no control here: a long poll can hold up its other claims, whose
// offset lookups use the same connection.
func (fc fetchSizeCase) run(t *testing.T, c cluster) {
	r := newRig(t, c, kinds["default"], fc.partitions)
	const maxWait = time.Hour // a single wait makes the test fail
	var messages []*sarama.ProducerMessage
	value := make(sarama.ByteEncoder, fc.size)
	for range fc.records {
		for p := range fc.partitions {
			messages = append(messages, &sarama.ProducerMessage{Topic: r.name, Partition: p, Value: value})
		}
	}
	if !fc.live {
		embeddedtest.Send(r, r.addrs, r.config(), messages...)
	}
	r.adjust = func(c *sarama.Config) {
		c.Consumer.Fetch.Default, c.Consumer.Fetch.Min = fc.fetchDefault, fc.fetchMin
		c.Consumer.MaxWaitTime, c.Net.ReadTimeout = maxWait, 2*maxWait
		c.Consumer.MaxProcessingTime = maxWait
	}
	var complete atomic.Int32
	h := &handler{consume: func(_ session, c claim) error {
		for m := range c.Messages() {
			time.Sleep(time.Duration(m.Partition) * fc.work)
			if m.Offset == fc.wanted-1 {
				complete.Add(1)
			}
		}
		return nil
	}}
	r.loop(r.group("a"), h)
	if fc.live {
		r.await(h, "claim from", int(fc.partitions))
		embeddedtest.Send(r, r.addrs, r.config(), messages...)
	}
	embeddedtest.Eventually(r, "all partitions are read", func() bool { return complete.Load() == fc.partitions })
}
