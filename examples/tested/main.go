// Command tested is a small application that tracks stock levels and shows how
// to test a consumer. The tests in stock_test.go check its callbacks against
// many rebalance sequences. They also run the whole application through
// deploys, expired sessions and a coordinator failure. They need no Kafka
// installation.
//
// Without -brokers, the command runs on an in-process cluster.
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
	"syscall"

	"github.com/assignkit/assignkit/consumer"
)

func main() {
	brokers := flag.String("brokers", "", "comma-separated host:port addresses (default: an in-process cluster)")
	flag.Parse()
	if err := run(context.Background(), *brokers, os.Stdout); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, brokers string, out io.Writer) error {
	if brokers == "" {
		return show(ctx, out)
	}
	k := newStock(newStore())
	cfg := k.config()
	cfg.Brokers = strings.Split(brokers, ",")
	member, err := consumer.New(cfg)
	if err != nil {
		return err
	}
	ctx = member.CloseOn(signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM))
	if err := member.Run(ctx, k.handle); err != nil {
		return err
	}
	fmt.Fprintln(out, "bolts:", k.store.level("bolts"), "nuts:", k.store.level("nuts"))
	return nil
}
