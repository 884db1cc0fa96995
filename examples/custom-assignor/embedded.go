package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/showcase"
)

// showMembers runs two members that read three topics on an in-process cluster.
// Your own program does not need this file.
func showMembers(ctx context.Context, out io.Writer) error {
	cluster, err := embedded.Start(ctx, embedded.Options{})
	if err != nil {
		return err
	}
	defer cluster.Close()

	topics := []string{"clicks", "orders", "payments"}
	for _, topic := range topics {
		if err := cluster.Create(ctx, embedded.Topic{Name: topic, Partitions: 3, Records: []int{10}}); err != nil {
			return err
		}
	}

	// Short intervals keep the demo quick.
	cfg := consumer.Config{Brokers: cluster.Addrs(), Topics: topics}
	cfg.HeartbeatInterval = 50 * time.Millisecond
	cfg.HandOver.After = 50 * time.Millisecond
	logger := log.New(out, "", 0)
	first, err := newReader("first", cfg, logger)
	if err != nil {
		return err
	}
	second, err := newReader("second", cfg, logger)
	if err != nil {
		return err
	}

	// Alone, the first member reads all 90 records: 10 in each of 9 partitions.
	stopFirst := first.begin(ctx)
	if err := embedded.Wait(ctx, func() bool { return first.read.Load() == 90 }); err != nil {
		stopErr := stopFirst()
		return errors.Join(err, stopErr)
	}

	// Start the second member, and wait until it has taken over a topic.
	stopSecond := second.begin(ctx)
	err = embedded.Wait(ctx, func() bool {
		return second.topics.Load() > 0 && first.topics.Load()+second.topics.Load() == int64(len(topics))
	})

	secondErr := stopSecond()
	firstErr := stopFirst()
	fmt.Fprintf(out, "%d records\n", first.read.Load()+second.read.Load())
	return errors.Join(err, secondErr, firstErr)
}

// begin runs the reader until the returned function is called.
func (r *reader) begin(ctx context.Context) (end func() error) {
	return showcase.Go(r.Consumer, func() error { return r.Run(ctx, r.handle) })
}
