package main

import (
	"log"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/showcase"
)

// embeddedCluster starts a cluster in this process, with sample orders. Your own
// program does not need this file.
func embeddedCluster() (addrs []string, stop func()) {
	cluster := showcase.MustCluster(embedded.Topic{Name: ordersTopic, Partitions: 1},
		embedded.Topic{Name: retryTopic, Partitions: 1}, embedded.Topic{Name: deadTopic, Partitions: 1})

	var orders []*sarama.ProducerMessage
	for _, order := range []string{"apple", "flaky", "", "broken", "pear"} {
		orders = append(orders, &sarama.ProducerMessage{Topic: ordersTopic, Value: sarama.StringEncoder(order)})
	}
	if err := cluster.Send(cluster.Config("shop"), orders); err != nil {
		log.Fatal(err)
	}
	return cluster.Addrs(), cluster.Close
}
