//go:build unix

package sentinel_test

import (
	"context"
	"fmt"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/sentinel"
)

// This example runs a member with a sentinel process.
func Example() {
	sentinel.Main() // call this first in main; it never returns in the sentinel process

	cluster := exampleCluster("apple")
	defer cluster.Close()

	c, err := consumer.New(consumer.Config{
		Brokers: cluster.ListenAddrs(), Group: "billing", Topics: []string{"orders"},
		Sentinel: &sentinel.Sentinel{},
	})
	if err != nil {
		panic(err)
	}
	err = c.Run(context.Background(), func(_ context.Context, m *consumer.Message) error {
		fmt.Println(string(m.Value))
		c.Stop() // ends the sentinel too
		return nil
	})
	if err != nil {
		panic(err)
	}
	// Output: apple
}

// exampleCluster starts an in-process Kafka cluster, and writes the records to
// the topic "orders".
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
