// Command stateful counts records by key and keeps each partition's counts in a
// file. It loads the file when the partition is assigned and saves it when the
// partition is revoked, so the counts move with the partition.
//
// Without -brokers, it runs on an in-process cluster: one member starts, a
// second joins, more records arrive and both leave. With -brokers, it runs a
// single member. Start it twice with the same directory, then stop one process
// to see the counts move.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/assignkit/assignkit/consumer"
)

func main() {
	brokers := flag.String("brokers", "", "comma-separated host:port addresses (default: an in-process cluster)")
	topic := flag.String("topic", "orders", "topic to count")
	dir := flag.String("dir", "counts", "directory for the count files, used with -brokers")
	name := flag.String("name", "member", "name of this member in the output")
	flag.Parse()
	if err := run(context.Background(), *brokers, *topic, *dir, *name); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, brokers, topic, dir, name string) error {
	if brokers == "" {
		ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
		defer stop()
		return show(ctx, os.Stdout)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	c := newCounter(dir, func(format string, args ...any) { fmt.Printf(name+": "+format+"\n", args...) })
	member, err := consumer.New(c.config(strings.Split(brokers, ","), topic))
	if err != nil {
		return err
	}
	return member.Run(member.CloseOn(signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)), c.handle)
}
