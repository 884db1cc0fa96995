package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strconv"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/showcase"
)

// movements are the demo's records.
var movements = []struct {
	partition int32
	article   string
	n         int
}{{0, "bolts", 100}, {1, "nuts", 80}, {0, "bolts", -30}, {1, "nuts", -8}, {0, "bolts", 5}}

// show runs the application on an in-process cluster. Your own program does not
// need this file.
func show(ctx context.Context, out io.Writer) error {
	cluster, err := showcase.Cluster(ctx, embedded.Topic{Name: "movements", Partitions: 2})
	if err != nil {
		return err
	}
	defer cluster.Close()
	if err := produce(cluster); err != nil {
		return err
	}

	app := newStock(newStore())
	cfg := app.config()
	cfg.Brokers = cluster.Addrs()
	cfg.Logger = slog.New(slog.DiscardHandler)
	member, err := consumer.New(cfg)
	if err != nil {
		return err
	}

	// Stop the member once it has handled every movement.
	handled := make(chan struct{}, len(movements))
	go func() {
		for range movements {
			<-handled
		}
		member.Stop() // shutdown saves the stock levels
	}()

	err = member.Run(ctx, func(ctx context.Context, m *consumer.Message) error {
		defer func() { handled <- struct{}{} }()
		return app.handle(ctx, m)
	})
	fmt.Fprintln(out, "bolts:", app.store.level("bolts"), "nuts:", app.store.level("nuts"))
	return err
}

func produce(cluster *embedded.Cluster) error {
	conf := cluster.Config("warehouse")
	conf.Producer.Partitioner = sarama.NewManualPartitioner
	records := make([]*sarama.ProducerMessage, len(movements))
	for i, m := range movements {
		records[i] = showcase.Message("movements", m.article, strconv.Itoa(m.n))
		records[i].Partition = m.partition
	}
	return cluster.Send(conf, records)
}
