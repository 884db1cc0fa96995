package demo

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// Record rate and retention, chosen so that the demo can run in memory for
// days.
const (
	minInterval = 25 * time.Millisecond // minimum time between two records of one partition
	// The time between a partition's records is at least intervalPerPartition
	// times the partition count. This caps the total record rate.
	intervalPerPartition = 500 * time.Microsecond
	retention            = 20 * time.Second
	retentionInterval    = 5 * time.Second
)

// A feed produces records to all partitions, at equal intervals.
type feed struct {
	producer sarama.AsyncProducer
	running  sync.WaitGroup
	stop     context.CancelFunc
}

// interval is the time between two records of a partition.
func interval(partitions int) time.Duration {
	return max(minInterval, time.Duration(partitions)*intervalPerPartition)
}

// newFeed starts producing records. It passes producer errors to the fail
// callback.
func newFeed(c *embedded.Cluster, topics []strategy.Topic, fail func(error)) (*feed, error) {
	return startFeed(c, fail, func(ctx context.Context, f *feed) { f.run(ctx, c, topics) })
}

// startFeed calls run on a goroutine. When ctx ends, run must close the producer.
func startFeed(c *embedded.Cluster, fail func(error), run func(context.Context, *feed)) (*feed, error) {
	conf := c.Config("producer")
	conf.Producer.Partitioner = sarama.NewManualPartitioner
	conf.Producer.RequiredAcks = sarama.WaitForLocal
	conf.Producer.Flush.Frequency = 2 * time.Millisecond
	producer, err := sarama.NewAsyncProducer(c.Addrs(), conf)
	if err != nil {
		return nil, fmt.Errorf("the producer: %w", err)
	}
	ctx, stop := context.WithCancel(context.Background())
	f := &feed{producer: producer, stop: stop}
	f.running.Go(func() {
		for e := range producer.Errors() {
			if ctx.Err() == nil {
				fail(fmt.Errorf("the producer: %w", e.Err))
			}
		}
	})
	f.running.Go(func() { run(ctx, f) })
	return f, nil
}

func (f *feed) run(ctx context.Context, c *embedded.Cluster, topics []strategy.Topic) {
	tick := time.NewTicker(interval(partitionlist.Total(topics)))
	defer tick.Stop()
	sweep := time.NewTicker(retentionInterval)
	defer sweep.Stop()
	defer f.producer.AsyncClose()
	for n := 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-sweep.C:
			c.Fake().ApplyRetention()
		case <-tick.C:
			n++
			value := sarama.StringEncoder(fmt.Sprintf("number %d", n))
			for i := range topics {
				for p := range topics[i].Partitions {
					f.producer.Input() <- &sarama.ProducerMessage{Topic: topics[i].Name, Partition: p, Value: value}
				}
			}
		}
	}
}

// close stops the feed and waits for its goroutines.
func (f *feed) close() {
	f.stop()
	f.running.Wait()
}
