package main

import (
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/showcase"
)

// topics lists the topics that exist when the example starts.
var topics = []embedded.Topic{
	{Name: "tenant-ant", Partitions: 1, Records: []int{2}},
	{Name: "tenant-bee-retired", Partitions: 1, Records: []int{2}},
	{Name: "audit", Partitions: 1, Records: []int{2}},
}

// embeddedCluster starts an in-process cluster, so that the example needs no
// Kafka. Your own program does not need this file.
func embeddedCluster() (addrs []string, stop func()) {
	cluster := showcase.MustCluster(topics...)
	return cluster.Addrs(), cluster.Close
}
