package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/showcase"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategy"
)

// showMembers runs two members, named "gold" and "other", on an in-process
// cluster. Your own program does not need this file.
func showMembers(ctx context.Context, catalog *plugin.Catalog, plugin string, topics []string, out io.Writer) error {
	cluster, err := embedded.Start(ctx, embedded.Options{})
	if err != nil {
		return err
	}
	defer cluster.Close()

	for _, topic := range topics {
		if err := cluster.Create(ctx, embedded.Topic{Name: topic, Partitions: 4, Records: []int{10}}); err != nil {
			return err
		}
	}

	logger := log.New(out, "", 0)
	start := func(name string, labels map[string]string) (*member, func() error, error) {
		started, err := newMember(catalog, plugin, name, consumer.Config{
			Brokers: cluster.Addrs(), Group: "plugins", Topics: topics, Labels: labels,
			HeartbeatInterval: time.Second, Logger: slog.New(slog.DiscardHandler),
		}, logger)
		if err != nil {
			return nil, nil, err
		}

		return started, showcase.Go(started.Consumer, func() error { return started.run(ctx) }), nil
	}

	// Alone, the first member reads all records.
	other, stopOther, err := start("other", nil)
	if err != nil {
		return err
	}
	partitions := 4 * len(topics)
	if err := embedded.Wait(ctx, func() bool { return other.read.Load() == int64(10*partitions) }); err != nil {
		stopErr := stopOther()
		return errors.Join(err, stopErr)
	}

	// Start the gold member, and wait until its partitions have moved to it.
	gold, stopGold, err := start("gold", map[string]string{"tier": "gold"})
	if err != nil {
		stopErr := stopOther()
		return errors.Join(err, stopErr)
	}
	err = embedded.Wait(ctx, func() bool {
		owned := strategy.Count(gold.Owned())
		return owned > 0 && owned+strategy.Count(other.Owned()) == partitions
	})

	goldErr := stopGold()
	otherErr := stopOther()
	fmt.Fprintf(out, "%d records\n", other.read.Load()+gold.read.Load())
	return errors.Join(err, goldErr, otherErr)
}
