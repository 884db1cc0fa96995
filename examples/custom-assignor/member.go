package main

import (
	"context"
	"flag"
	"io"
	"log"
	"log/slog"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

// member runs a consumer that uses the pinned assignor. Without -brokers, it
// runs two consumers on an in-process cluster.
func member(ctx context.Context, args []string, out io.Writer) error {
	flags := flag.NewFlagSet("member", flag.ContinueOnError)
	brokers := flags.String("brokers", "", "comma-separated host:port addresses (default: an in-process cluster)")
	topics := flags.String("topics", "orders,payments,clicks", "comma-separated topics")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if *brokers == "" {
		return showMembers(ctx, out)
	}
	r, err := newReader("member", consumer.Config{
		Brokers: strings.Split(*brokers, ","), Topics: strings.Split(*topics, ","), HeartbeatInterval: time.Second,
	}, log.New(out, "", 0))
	if err != nil {
		return err
	}
	return r.Run(r.CloseOn(signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)), r.handle)
}

// A reader is a consumer that uses the pinned assignor and prints its
// assignments.
type reader struct {
	*consumer.Consumer
	name   string
	out    *log.Logger
	topics atomic.Int64 // number of topics that the member owns
	read   atomic.Int64 // number of records consumed
}

func newReader(name string, cfg consumer.Config, out *log.Logger) (*reader, error) {
	r := &reader{name: name, out: out}
	cfg.Group, cfg.Logger = "pinned", slog.New(slog.DiscardHandler)
	// With Cooperative, a rebalance does not pause the topics that a member
	// keeps.
	cfg.Assignors = []strategy.Assignor{strategy.Cooperative(pinned{})}
	cfg.Callbacks = callbacks.Funcs{OnAssign: r.assigned, OnRevoke: r.revoked}
	c, err := consumer.New(cfg)
	r.Consumer = c
	return r, err
}

func (r *reader) assigned(_ context.Context, a *callbacks.Assignment) error {
	r.topics.Add(int64(len(a.Added)))
	for _, list := range a.Added {
		r.out.Printf("%s reads %s %v\n", r.name, list.Topic, list.Partitions)
	}
	return nil
}

func (r *reader) revoked(_ context.Context, v *callbacks.Revocation) error {
	r.topics.Add(-int64(len(v.Removed)))
	for _, list := range v.Removed {
		r.out.Printf("%s leaves %s %v\n", r.name, list.Topic, list.Partitions)
	}
	return nil
}

func (r *reader) handle(context.Context, *consumer.Message) error {
	r.read.Add(1)
	return nil
}
