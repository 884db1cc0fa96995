// Command warmup counts orders by customer, and keeps the counts in a compacted
// changelog topic. A partition's next owner restores the counts in OnPrepare,
// while the old owner keeps counting. In OnAssign, the new owner reads only the
// changelog records written in the meantime.
//
// Without -brokers, it shows one such move on an in-process cluster. With
// -brokers, it runs a single member until it is interrupted. The topics orders
// and order-counts must then exist, with the same number of partitions.
package main

import (
	"context"
	"flag"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/assignkit/assignkit/consumer"
)

func main() {
	brokers := flag.String("brokers", "", "comma-separated host:port addresses (default: an in-process cluster)")
	flag.Parse()
	if err := run(context.Background(), *brokers); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, brokers string) error {
	if brokers == "" {
		return show(ctx, os.Stdout)
	}
	app, err := newCounter(strings.Split(brokers, ","), log.Default())
	if err != nil {
		return err
	}
	c, err := consumer.New(app.config())
	if err != nil {
		return err
	}
	return c.Run(c.CloseOn(signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)), app.handle)
}

func (c *counter) config() consumer.Config {
	return consumer.Config{Brokers: c.brokers, Group: "warmup", Topics: []string{orders}, Callbacks: c.state}
}
