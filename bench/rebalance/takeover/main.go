// Command takeover measures how long partitions go unconsumed after a member's
// process is killed. It compares three setups: waiting for the session timeout,
// using a sentinel, and using a sentinel with nudges. A sentinel is a helper
// process that leaves the group for a dead member. A nudge notifies other
// members of a rebalance before their next heartbeat.
//
// Each member is a separate process: this program, started as "takeover
// member".
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/sentinel"
)

func main() {
	sentinel.Main() // must come first, because this program is also the sentinel
	if len(os.Args) > 1 && os.Args[1] == "member" {
		if err := member(os.Args[2:], os.Stdin, os.Stdout); err != nil {
			log.Fatal(err)
		}
		return
	}
	if err := play(); err != nil {
		log.Fatal(err)
	}
}

// play parses the flags and runs the demo.
func play() error {
	brokers := flag.String("brokers", "", "comma-separated host:port addresses; "+
		"topic orders needs two or more partitions, all receiving records "+
		"(default: an in-process cluster)")
	flag.Parse()
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt)
	defer cancel()
	addrs, stop := strings.Split(*brokers, ","), func() {}
	if *brokers == "" {
		addrs, stop = embeddedCluster(shortest)
	}
	defer stop()
	return show(ctx, addrs, timing{session: shortest, heartbeat: time.Second}, os.Stdout)
}

// member runs a consumer, as your own program would. It prints a line for each
// record, and stops when its input ends.
func member(args []string, in io.Reader, out io.Writer) error {
	var cfg consumer.Config
	f := flag.NewFlagSet("takeover member", flag.ContinueOnError)
	brokers := f.String("brokers", "", "addresses")
	f.StringVar(&cfg.Group, "group", "takeover", "consumer group ID")
	f.DurationVar(&cfg.SessionTimeout, "session", 0, "session timeout (default 45s)")
	f.DurationVar(&cfg.HeartbeatInterval, "heartbeat", time.Second, "heartbeat interval")
	f.DurationVar(&cfg.HandOver.After, "handover", 0, "delay before a partition is handed over (default 400ms)")
	guarded := f.Bool("sentinel", false, "start a sentinel process")
	nudge := f.Bool("nudge", false, "notify members on the same machine of rebalances")
	if err := f.Parse(args); err != nil {
		return err
	}
	cfg.Brokers, cfg.Topics = strings.Split(*brokers, ","), []string{"orders"}
	cfg.Logger = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	if *guarded {
		cfg.Sentinel = &sentinel.Sentinel{}
	}
	if *nudge {
		cfg.Nudge.Listen = "127.0.0.1:0"
	}
	c, err := consumer.New(cfg)
	if err != nil {
		return err
	}
	go func() {
		_, _ = io.Copy(io.Discard, in)
		_ = c.Close() // Run returns the same error
	}()
	return c.Run(context.Background(), func(_ context.Context, m *consumer.Message) error {
		_, err := fmt.Fprintln(out, m.Partition)
		return err
	})
}
