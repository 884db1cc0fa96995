// Command takeover shows how long partitions are away when a member's process is killed: when the group waits for its session to end, when the
// member has a sentinel, and when members tell each other as well. Members are processes: this program, started as "takeover member".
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
	sentinel.Main() // first of all: the sentinel is this program as well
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

// play shows it on a cluster.
func play() error {
	brokers := flag.String("brokers", "", "addresses, host:port, with commas between, where somebody writes to all partitions of topic orders, and there are two or more; "+
		"none: a cluster in this process")
	flag.Parse()
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt)
	defer cancel()
	addrs, stop := strings.Split(*brokers, ","), func() {}
	if *brokers == "" {
		addrs, stop = embeddedCluster(shortest)
	}
	defer stop()
	return show(ctx, addrs, shortest, os.Stdout)
}

// member is what a program of your own would do. It tells where each record was, and ends when its input does.
func member(args []string, in io.Reader, out io.Writer) error {
	var cfg consumer.Config
	f := flag.NewFlagSet("takeover member", flag.ContinueOnError)
	brokers := f.String("brokers", "", "addresses")
	f.StringVar(&cfg.Group, "group", "takeover", "its group")
	f.DurationVar(&cfg.SessionTimeout, "session", 0, "how long the group waits for a sign of life; 0: 45 s")
	guarded := f.Bool("sentinel", false, "have a sentinel")
	nudge := f.Bool("nudge", false, "have members of one machine tell each other")
	if err := f.Parse(args); err != nil {
		return err
	}
	cfg.Brokers, cfg.Topics, cfg.HeartbeatInterval = strings.Split(*brokers, ","), []string{"orders"}, time.Second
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
		_ = c.Close() // Run says how it went
	}()
	return c.Run(context.Background(), func(_ context.Context, m *consumer.Message) error {
		_, err := fmt.Fprintln(out, m.Partition)
		return err
	})
}
