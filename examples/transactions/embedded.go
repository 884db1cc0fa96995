package main

import (
	"context"
	"log"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
)

// embeddedCluster starts an in-process cluster, so that the example needs no
// Kafka. Your own program does not need this file.
func embeddedCluster() (addrs []string, stop func()) {
	ctx := context.Background()
	cluster, err := embedded.Start(ctx, embedded.Options{})
	if err != nil {
		log.Fatal(err)
	}
	if err := cluster.Create(ctx, embedded.Topic{Name: orders, Partitions: 4, Records: []int{250}}, embedded.Topic{Name: bills, Partitions: 2}); err != nil {
		log.Fatal(err)
	}
	return cluster.Addrs(), cluster.Close
}
