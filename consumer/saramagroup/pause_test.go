//go:build kafka

package saramagroup_test

import (
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// gaps records the longest time between two consecutive records of each
// partition.
type gaps struct {
	mu      sync.Mutex
	last    [partitions]time.Time
	longest [partitions]time.Duration
}

func (g *gaps) reset() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.longest = [partitions]time.Duration{}
}

func (g *gaps) max() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Max(g.longest[:])
}

func (g *gaps) consume(s session, c claim) error {
	for m := range c.Messages() {
		g.mu.Lock()
		if p := m.Partition; !g.last[p].IsZero() {
			g.longest[p] = max(g.longest[p], time.Since(g.last[p]))
		}
		g.last[m.Partition] = time.Now()
		g.mu.Unlock()
		s.MarkMessage(m, "")
	}
	return nil
}

// pauseOfClose measures the longest pause in consumption when one of three
// members closes. It subtracts the longest pause of a control consumer. Members
// use Sarama's default heartbeat interval.
func pauseOfClose(r *rig) time.Duration {
	r.adjust = func(c *sarama.Config) { c.Consumer.Group.Heartbeat.Interval = 3 * time.Second }
	config := r.config()
	config.Producer.Partitioner, config.Producer.Return.Errors = sarama.NewManualPartitioner, false
	config.Producer.Return.Successes = false
	producer, err := sarama.NewAsyncProducer(r.addrs, config)
	r.must(err)
	reader, err := sarama.NewConsumer(r.addrs, r.config())
	r.must(err)
	var measured, control gaps
	var running sync.WaitGroup
	done := make(chan struct{})
	defer func() { close(done); running.Wait(); _, _ = producer.Close(), reader.Close() }()
	for p := range int32(partitions) {
		var records sarama.PartitionConsumer
		embeddedtest.Eventually(r, "the partition has a leader", func() bool {
			records, err = reader.ConsumePartition(r.name, p, sarama.OffsetOldest)
			return err == nil
		})
		running.Go(func() { _ = control.consume(controlSession{}, controlClaim{records: records}) })
		running.Go(func() {
			defer records.AsyncClose()
			for {
				select {
				case <-done:
					return
				case <-time.After(10 * time.Millisecond):
					producer.Input() <- &sarama.ProducerMessage{Topic: r.name, Partition: p}
				}
			}
		})
	}
	var stops []func()
	for _, id := range []string{"a", "b", "c"} {
		h := &handler{consume: measured.consume}
		stops = append(stops, r.loop(r.group(id), h))
		r.await(h, "claim", 1)
	}
	time.Sleep(4 * time.Second) // let the last rebalance finish
	measured.reset()
	control.reset()
	stops[1]()
	time.Sleep(5 * time.Second)
	return measured.max() - control.max()
}

type controlSession struct{ session }

func (controlSession) MarkMessage(*sarama.ConsumerMessage, string) {}

type controlClaim struct {
	claim
	records sarama.PartitionConsumer
}

func (c controlClaim) Messages() <-chan *sarama.ConsumerMessage { return c.records.Messages() }
