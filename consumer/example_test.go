package consumer_test

import (
	"context"
	"fmt"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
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

func ExampleConsumer_Poll() {
	cluster := exampleCluster("apple", "pear", "plum")
	defer cluster.Close()

	c, err := consumer.New(consumer.Config{Brokers: cluster.ListenAddrs(), Group: "billing", Topics: []string{"orders"}})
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
	c.Processed() // no further Poll will say so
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

// exampleCluster stands in for Kafka: a cluster in this process, with records in the topic orders.
func exampleCluster(records ...string) *kfake.Cluster {
	cluster := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
	producer, err := sarama.NewSyncProducer(cluster.ListenAddrs(), nil)
	if err != nil {
		panic(err)
	}
	defer producer.Close()
	for _, record := range records {
		if _, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: "orders", Value: sarama.StringEncoder(record)}); err != nil {
			panic(err)
		}
	}
	return cluster
}
