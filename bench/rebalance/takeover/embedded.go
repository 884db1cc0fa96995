package main

import (
	"context"
	"log"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
)

// embeddedCluster starts an in-process cluster and a producer.
func embeddedCluster(minSession time.Duration) (addrs []string, stop func()) {
	const topic, partitions = "orders", 4
	ctx, cancel := context.WithCancel(context.Background())
	cluster, err := embedded.Start(ctx, embedded.Options{Fake: []kfake.Opt{kfake.GroupMinSessionTimeout(minSession)}})
	if err != nil {
		log.Fatal(err)
	}
	if err := cluster.Create(ctx, embedded.Topic{Name: topic, Partitions: partitions}); err != nil {
		log.Fatal(err)
	}
	written := make(chan struct{})
	go func() {
		defer close(written)
		for ctx.Err() == nil {
			for p := range int32(partitions) {
				if err := cluster.Produce(ctx, topic, p, 1); err != nil && ctx.Err() == nil {
					log.Fatal(err)
				}
			}
			select {
			case <-ctx.Done():
			case <-time.After(10 * time.Millisecond):
			}
		}
	}()
	return cluster.Addrs(), func() {
		cancel()
		<-written
		cluster.Close()
	}
}
