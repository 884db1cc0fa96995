package main

import (
	"context"
	"log"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
)

// embeddedCluster starts a cluster in this process, so that the example runs without one. A program of your own does not need this file.
func embeddedCluster() (addrs []string, stop func()) {
	ctx := context.Background()
	cluster, err := embedded.Start(ctx, embedded.Options{})
	if err != nil {
		log.Fatal(err)
	}
	for _, topic := range []string{"tenant-ant", "tenant-bee-retired", "audit"} {
		if err := cluster.Create(ctx, embedded.Topic{Name: topic, Partitions: 1, Records: []int{2}}); err != nil {
			log.Fatal(err)
		}
	}
	return cluster.Addrs(), cluster.Close
}
