// Command failover shows which members keep their partitions when the group
// coordinator dies. It starts four members with different session timeouts and
// heartbeat intervals, each in its own group. It then kills their coordinator,
// which leads none of their partitions. For each member, it prints how long the
// coordinator was unavailable and whether the member kept its partitions. Use
// -brokers and -kill to run it against your own test cluster.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"time"
)

func main() {
	var at cluster
	brokers := flag.String("brokers", "", "comma-separated host:port of at least three brokers, "+
		"one of which will be killed (default: an in-process cluster)")
	command := flag.String("kill", "", "with -brokers, the command that kills a broker; "+
		"{} is replaced by the node ID, as in 'docker kill kafka-{}'")
	flag.DurationVar(&at.takeOver, "takeover", 0, "time that the cluster takes to detect a dead broker; "+
		"with -brokers, use their broker.session.timeout.ms (default 9s with -brokers, otherwise 2s)")
	flag.Parse()
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt)
	err := play(ctx, at, *brokers, *command)
	cancel()
	if err != nil {
		log.Fatal(err)
	}
}

func play(ctx context.Context, at cluster, brokers, command string) error {
	switch {
	case brokers == "" && command != "":
		return errors.New("-kill needs -brokers; omit both to use an in-process cluster")
	case brokers == "":
		if at.takeOver == 0 {
			at.takeOver = 2 * time.Second
		}
		embedded, stop, err := embeddedCluster(at.takeOver)
		if err != nil {
			return err
		}
		defer stop()
		at = embedded
	case command == "":
		return errors.New("-brokers needs -kill, the command that kills a broker")
	default:
		// 6 s is the default of group.min.session.timeout.ms.
		at.addrs = strings.Split(brokers, ",")
		at.kill = killer(command)
		at.shortest = 6 * time.Second
		if at.takeOver == 0 {
			at.takeOver = 9 * time.Second
		}
	}
	return show(ctx, at, os.Stdout)
}

// killer runs a command that kills a broker.
func killer(command string) func(context.Context, int32) error {
	return func(ctx context.Context, broker int32) error {
		words := strings.Fields(strings.ReplaceAll(command, "{}", strconv.Itoa(int(broker))))
		if out, err := exec.CommandContext(ctx, words[0], words[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%q: %w: %s", words, err, out)
		}
		return nil
	}
}
