package main

import (
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/showcase"
)

// embeddedCluster starts an in-process cluster, so that the example needs no
// Kafka. Your own program does not need this file.
func embeddedCluster() (addrs []string, stop func()) {
	cluster := showcase.MustCluster(embedded.Topic{Name: "greetings", Partitions: 1, Records: []int{5}})
	return cluster.Addrs(), cluster.Close
}
