package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

// A member joins its group, handles three records, commits them and leaves.
func Example() {
	cluster := exampleCluster("apple", "pear", "plum")
	defer cluster.Close()

	c, err := consumer.New(consumer.Config{
		Brokers: cluster.ListenAddrs(), Group: "billing", Topics: []string{"orders"},
		Callbacks: callbacks.Funcs{
			OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
				fmt.Println("assigned", a.Added[0].Topic, a.Added[0].Partitions)
				return nil
			},
			OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
				fmt.Println("revoked", r.Removed[0].Topic, r.Removed[0].Partitions)
				return nil
			},
		},
	})
	if err != nil {
		panic(err)
	}

	err = c.Run(context.Background(), func(_ context.Context, m *consumer.Message) error {
		fmt.Println(m.Offset, string(m.Value))
		if m.Offset == 2 {
			c.Stop() // a service runs until a signal; see CloseOn
		}
		return nil
	})
	if err != nil {
		panic(err)
	}
	// Output:
	// assigned orders [0]
	// 0 apple
	// 1 pear
	// 2 plum
	// revoked orders [0]
}

// A batch is delivered when it is full, or when MaxWait has passed.
func ExampleConsumer_RunBatches() {
	cluster := exampleCluster("apple", "pear", "plum")
	defer cluster.Close()

	c, err := consumer.New(consumer.Config{
		Brokers: cluster.ListenAddrs(), Group: "billing", Topics: []string{"orders"},
		Batch: consumer.BatchLimits{MaxRecords: 3, MaxWait: time.Minute},
	})
	if err != nil {
		panic(err)
	}

	err = c.RunBatches(context.Background(), func(_ context.Context, b *consumer.Batch) error {
		fmt.Println("inserting", len(b.Messages), "rows from", b.Topic)
		c.Stop()
		return nil
	})
	if err != nil {
		panic(err)
	}
	// Output: inserting 3 rows from orders
}

// Workers handle one partition's records in parallel. Records with the same key
// keep their order; these have no key.
func ExampleConfig_workers() {
	cluster := exampleCluster("apple", "pear", "plum")
	defer cluster.Close()

	c, err := consumer.New(consumer.Config{
		Brokers: cluster.ListenAddrs(), Group: "billing", Topics: []string{"orders"},
		Workers: 8,
	})
	if err != nil {
		panic(err)
	}

	var handled atomic.Int32
	err = c.Run(context.Background(), func(_ context.Context, m *consumer.Message) error {
		fmt.Println(string(m.Value))
		if handled.Add(1) == 3 {
			c.Stop()
		}
		return nil
	})
	if err != nil {
		panic(err)
	}
	// Unordered output:
	// apple
	// pear
	// plum
}

// OnPrepare fills a cache while a partition's old owner keeps processing. The
// first member's partitions have no old owner, so OnAssign must also work when
// OnPrepare has not run.
func ExampleConfig_onPrepare() {
	cluster := exampleCluster("apple", "pear", "plum")
	defer cluster.Close()

	var caches sync.Map // by partition number
	load := func(partition int32, caller string) {
		if _, warm := caches.Load(partition); !warm {
			caches.Store(partition, "prices loaded by "+caller) // the slow part
		}
	}
	drop := func(removed []strategy.TopicPartitions) error {
		for _, t := range removed {
			for _, partition := range t.Partitions {
				caches.Delete(partition)
			}
		}
		return nil
	}

	c, err := consumer.New(consumer.Config{
		Brokers: cluster.ListenAddrs(), Group: "billing", Topics: []string{"orders"},
		Callbacks: callbacks.Funcs{
			OnPrepare: func(_ context.Context, p *callbacks.Preparation) error {
				load(p.Partition.Partition, "OnPrepare")
				return nil
			},
			OnDiscard: func(_ context.Context, p *callbacks.Preparation) error {
				caches.Delete(p.Partition.Partition) // the move was cancelled
				return nil
			},
			OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
				for _, t := range a.Added {
					for _, partition := range t.Partitions {
						load(partition, "OnAssign")
					}
				}
				return nil
			},
			OnRevoke: func(_ context.Context, r *callbacks.Revocation) error { return drop(r.Removed) },
			OnLost:   func(_ context.Context, l *callbacks.Loss) error { return drop(l.Removed) },
		},
	})
	if err != nil {
		panic(err)
	}

	err = c.Run(context.Background(), func(_ context.Context, m *consumer.Message) error {
		if prices, _ := caches.Load(m.Partition); m.Offset == 2 {
			fmt.Println(prices)
			c.Stop()
		}
		return nil
	})
	if err != nil {
		panic(err)
	}
	// Output: prices loaded by OnAssign
}

// An observer selects events by their type. It must not block.
func ExampleObserver() {
	cluster := exampleCluster("apple", "pear", "plum")
	defer cluster.Close()

	c, err := consumer.New(consumer.Config{
		Brokers: cluster.ListenAddrs(), Group: "billing", Topics: []string{"orders"},
		Failure: consumer.FailurePolicy{Retries: 1, Then: consumer.ThenSkip},
		Observer: consumer.ObserverFunc(func(e consumer.Event) {
			if failed, ok := e.(consumer.HandlerFailed); ok {
				fmt.Println("attempt", failed.Attempt, "failed; next:", failed.Next)
			}
		}),
	})
	if err != nil {
		panic(err)
	}

	err = c.Run(context.Background(), func(_ context.Context, m *consumer.Message) error {
		switch string(m.Value) {
		case "pear":
			return errors.New("out of stock")
		case "plum":
			c.Stop()
		}
		return nil
	})
	if err != nil {
		panic(err)
	}
	// Output:
	// attempt 1 failed; next: retry
	// attempt 2 failed; next: skip
}

func ExampleConsumer_Poll() {
	cluster := exampleCluster("apple", "pear", "plum")
	defer cluster.Close()

	c, err := consumer.New(consumer.Config{
		Brokers: cluster.ListenAddrs(), Group: "billing", Topics: []string{"orders"},
	})
	if err != nil {
		panic(err)
	}
	defer c.Close()

	for seen := 0; seen < 3; {
		batches, err := c.Poll(context.Background(), 500)
		if err != nil {
			panic(err)
		}
		for _, b := range batches {
			for _, m := range b.Messages {
				fmt.Println(string(m.Value))
				seen++
			}
		}
	}
	c.Processed() // there is no further Poll to mark the records as processed
	// Output:
	// apple
	// pear
	// plum
}

// A topic is read from an offset to its current end, without a group.
func ExampleReader() {
	cluster := exampleCluster("apple", "pear", "plum")
	defer cluster.Close()

	r, err := consumer.NewReader(consumer.ReaderConfig{
		Brokers: cluster.ListenAddrs(),
		Ranges: []consumer.Range{{
			Topic: "orders",
			From:  callbacks.Start{From: callbacks.FromOffset, Offset: 1},
			To:    consumer.End{To: consumer.ToNow},
		}},
	})
	if err != nil {
		panic(err)
	}

	err = r.Run(context.Background(), func(_ context.Context, m *consumer.Message) error {
		fmt.Println(m.Offset, string(m.Value))
		return nil
	})
	if err != nil {
		panic(err)
	}
	// Output:
	// 1 pear
	// 2 plum
}

// exampleCluster starts an in-process fake Kafka cluster, and writes the
// records to the topic "orders".
func exampleCluster(records ...string) *kfake.Cluster {
	cluster := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
	producer, err := sarama.NewSyncProducer(cluster.ListenAddrs(), nil)
	if err != nil {
		panic(err)
	}
	defer producer.Close()

	for _, record := range records {
		message := &sarama.ProducerMessage{Topic: "orders", Value: sarama.StringEncoder(record)}
		if _, _, err := producer.SendMessage(message); err != nil {
			panic(err)
		}
	}
	return cluster
}

// A partition is paused, as during a downstream outage, and then read again
// from an earlier record.
func ExampleConsumer_Seek() {
	cluster := exampleCluster("apple", "pear", "plum")
	defer cluster.Close()

	c, err := consumer.New(consumer.Config{
		Brokers: cluster.ListenAddrs(), Group: "billing", Topics: []string{"orders"},
	})
	if err != nil {
		panic(err)
	}
	defer c.Close()

	next := func() *consumer.Message {
		for {
			batches, err := c.Poll(context.Background(), 1)
			if err != nil {
				panic(err)
			}
			if len(batches) > 0 {
				fmt.Println(string(batches[0].Messages[0].Value))
				return &batches[0].Messages[0]
			}
		}
	}

	partition := next().At()
	next()
	if err := c.Pause(partition); err != nil {
		panic(err)
	}
	fmt.Println(c.Position(partition))

	if err := c.Seek(partition, callbacks.Start{From: callbacks.FromOffset, Offset: 0}); err != nil {
		panic(err)
	}
	if err := c.Resume(partition); err != nil {
		panic(err)
	}
	next()
	c.Processed()
	// Output:
	// apple
	// pear
	// 2 <nil>
	// apple
}

// A static member reads its settings from the environment, raises its capacity
// while it runs, and leaves the group on shutdown.
func ExampleConsumer_SetCapacity() {
	cluster := exampleCluster("apple")
	defer cluster.Close()

	var c *consumer.Consumer
	cfg := consumer.Config{
		Brokers: cluster.ListenAddrs(), Group: "billing", Topics: []string{"orders"},
		InstanceID: "billing-0", LeaveOnClose: consumer.LeaveAlways,
		Observer: consumer.ObserverFunc(func(e consumer.Event) {
			if ended, ok := e.(consumer.RebalanceEnded); ok && ended.Generation == 2 {
				fmt.Println("rebalanced")
				c.Stop()
			}
		}),
	}
	err := consumer.FromEnvironment(&cfg) // ASSIGNKIT_RACK, ASSIGNKIT_LABELS, ASSIGNKIT_CAPACITY, ASSIGNKIT_INSTANCE_ID
	if err != nil {
		panic(err)
	}
	c, err = consumer.New(cfg)
	if err != nil {
		panic(err)
	}

	raise := func(context.Context, *consumer.Message) error { return c.SetCapacity(4) }
	if err := c.Run(context.Background(), raise); err != nil {
		panic(err)
	}
	fmt.Println(len(cluster.GroupInfo("billing").Members), "members are left")
	// Output:
	// rebalanced
	// 0 members are left
}

// A service consumes until SIGINT or SIGTERM, and then hands its partitions
// over. A second signal ends it at once.
func ExampleConsumer_CloseOn() {
	c, err := consumer.New(consumer.Config{
		Brokers: []string{"localhost:9092"}, Group: "billing", Topics: []string{"orders"},
	})
	if err != nil {
		log.Fatal(err)
	}

	ctx := c.CloseOn(signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM))
	err = c.Run(ctx, func(_ context.Context, m *consumer.Message) error {
		fmt.Println(string(m.Value))
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
}
