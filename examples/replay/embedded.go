package main

import (
	"log"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/showcase"
)

// embeddedCluster starts an in-process cluster with one order per minute,
// beginning at from. Your own program does not need this file.
func embeddedCluster(topic string, from time.Time) (addrs []string, stop func()) {
	cluster := showcase.MustCluster(embedded.Topic{Name: topic, Partitions: 2})
	conf := cluster.Config("shop")
	conf.Producer.Return.Successes, conf.Producer.Partitioner = true, sarama.NewRoundRobinPartitioner
	producer, err := sarama.NewSyncProducer(cluster.Addrs(), conf)
	if err != nil {
		log.Fatal(err)
	}
	for i := range 120 {
		customer := []string{"alice", "bob", "carol"}[i%3]
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Key: sarama.StringEncoder(customer), Timestamp: from.Add(time.Duration(i) * time.Minute)})
		if err != nil {
			log.Fatal(err)
		}
	}
	_ = producer.Close() // every record was acknowledged
	return cluster.Addrs(), cluster.Close
}
