package main

import (
	"context"
	"log"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
)

// embeddedCluster starts a cluster in this process, with sample orders. Your own
// program does not need this file.
func embeddedCluster() (addrs []string, stop func()) {
	ctx := context.Background()
	cluster, err := embedded.Start(ctx, embedded.Options{})
	if err != nil {
		log.Fatal(err)
	}
	for _, topic := range []string{ordersTopic, retryTopic, deadTopic} {
		if err := cluster.Create(ctx, embedded.Topic{Name: topic, Partitions: 1}); err != nil {
			log.Fatal(err)
		}
	}
	var orders []*sarama.ProducerMessage
	for _, order := range []string{"apple", "flaky", "", "broken", "pear"} {
		orders = append(orders, &sarama.ProducerMessage{Topic: ordersTopic, Value: sarama.StringEncoder(order)})
	}
	conf := cluster.Config("shop")
	conf.Producer.Return.Successes = true
	if err := cluster.Send(conf, orders); err != nil {
		log.Fatal(err)
	}
	return cluster.Addrs(), cluster.Close
}
