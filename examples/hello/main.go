// Command hello is a minimal consumer. It joins a group, prints three records,
// commits them and leaves. If you run it again on the same brokers, it prints
// the next three.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/assignkit/assignkit/consumer"
)

func main() {
	brokers := flag.String("brokers", "", "comma-separated host:port addresses (default: an in-process cluster)")
	flag.Parse()
	addrs, stop := strings.Split(*brokers, ","), func() {}
	if *brokers == "" {
		addrs, stop = embeddedCluster()
	}
	err := hello(context.Background(), addrs, os.Stdout)
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

func hello(ctx context.Context, brokers []string, out io.Writer) error {
	c, err := consumer.New(consumer.Config{Brokers: brokers, Group: "hello", Topics: []string{"greetings"}})
	if err != nil {
		return err
	}
	ctx = c.CloseOn(signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)) // hands over, then leaves
	ctx, enough := context.WithCancel(ctx)
	defer enough()
	var seen atomic.Int32 // atomic, because each partition has its own goroutine
	return c.Run(ctx, func(ctx context.Context, m *consumer.Message) error {
		if ctx.Err() != nil {
			return ctx.Err() // this record is not processed, so the partition's next owner starts at it
		}
		fmt.Fprintf(out, "%s-%d@%d: %s\n", m.Topic, m.Partition, m.Offset, m.Value)
		if seen.Add(1) == 3 {
			enough()
		}
		return nil
	})
}
