package table_test

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/consumer/table"
)

// A table holds the value of the latest record for each key.
func Example() {
	cluster := exampleCluster("apple=30", "pear=45", "apple=35")
	defer cluster.Close()

	prices, err := table.New(table.Config[string, int]{
		Brokers: cluster.ListenAddrs(), Topic: "prices", Key: table.String, Value: table.JSON[int],
	})
	if err != nil {
		panic(err)
	}
	done := make(chan error, 1)
	go func() { done <- prices.Run(context.Background()) }()
	if err := prices.Wait(context.Background()); err != nil {
		panic(err)
	}
	fmt.Println(prices.Get("apple"))
	fmt.Println(prices.Get("plum"))
	if err := errors.Join(prices.Close(), <-done); err != nil {
		panic(err)
	}
	// Output:
	// 35 true
	// 0 false
}

// exampleCluster starts an in-process Kafka cluster, and writes the records to
// the topic "prices".
func exampleCluster(records ...string) *kfake.Cluster {
	cluster := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "prices"))
	producer, err := sarama.NewSyncProducer(cluster.ListenAddrs(), nil)
	if err != nil {
		panic(err)
	}
	defer producer.Close()
	for _, record := range records {
		key, value, _ := strings.Cut(record, "=")
		if _, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: "prices", Key: sarama.StringEncoder(key), Value: sarama.StringEncoder(value)}); err != nil {
			panic(err)
		}
	}
	return cluster
}
