package main

import (
	"log"
	"strings"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/showcase"
)

// embeddedCluster starts an in-process cluster with a topic of prices. The
// returned change function writes more prices. Your own program does not need
// this file.
func embeddedCluster() (addrs []string, change func(prices ...string), stop func()) {
	cluster := showcase.MustCluster(embedded.Topic{Name: "prices", Partitions: 3})

	// Each price is "KEY VALUE". A key alone becomes a tombstone, which deletes
	// the key from the table.
	change = func(prices ...string) {
		err := showcase.Produce(cluster, len(prices), func(i int) *sarama.ProducerMessage {
			key, value, ok := strings.Cut(prices[i], " ")
			message := showcase.Message("prices", key, value)
			if !ok {
				message.Value = nil
			}
			return message
		})
		if err != nil {
			log.Fatal(err)
		}
	}

	change(`apple {"cents": 30}`, `pear {"cents": 40}`, `apple {"cents": 35}`, `plum {"cents": 10}`, `pear`)
	return cluster.Addrs(), change, cluster.Close
}
