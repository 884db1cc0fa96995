//go:build unix

// Command scale measures what a large group costs with assignkit and with
// franz-go: the traffic until it has settled, the time to its first record, and
// the traffic and CPU time while it is idle. It prints a Markdown table.
//
// All members run in this process. They subscribe by pattern to topics of 20
// partitions, and start at the latest records. The cluster is kfake in a child
// process.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/stats"
)

// A shape is a group to measure.
type shape struct {
	name            string
	members, topics int
	kip848          bool
	load            bool // assignkit balances by load
	idles           bool // the idle cost is measured too
}

const topicPartitions = 20

var shapes = []shape{
	{name: "20 × 10,000", members: 20, topics: 500, idles: true},
	{name: "200 × 1,000", members: 200, topics: 50},
	{name: "200 × 10,000", members: 200, topics: 500},
	{name: "20 × 10,000, KIP-848", members: 20, topics: 500, kip848: true, idles: true},
	{name: "1 × 10,000, `load`", members: 1, topics: 500, load: true, idles: true},
}

type options struct {
	runs   int
	idle   time.Duration
	settle time.Duration
}

func main() {
	o := options{settle: 6 * time.Second}
	flag.IntVar(&o.runs, "n", 3, "the runs of each client, whose median is printed")
	flag.DurationVar(&o.idle, "idle", 50*time.Second, "how long the idle group is watched, in the last run")
	only := flag.String("shapes", "", "measure the shapes that match this `regex`")
	child := flag.Bool("serve", false, "run kfake until standard input ends; the command starts itself this way")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	var err error
	if *child {
		err = serve(os.Stdin, os.Stdout)
	} else {
		err = report(ctx, os.Stdout, *only, o)
	}
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

func report(ctx context.Context, out io.Writer, only string, o options) error {
	match, err := regexp.Compile(only)
	if err != nil {
		return fmt.Errorf("-shapes: %w", err)
	}
	chosen := slices.DeleteFunc(slices.Clone(shapes), func(s shape) bool { return !match.MatchString(s.name) })
	if len(chosen) == 0 {
		return fmt.Errorf("-shapes %q matches no shape, such as %q", only, shapes[0].name)
	}
	if o.runs < 1 || o.idle <= 0 {
		return fmt.Errorf("-n is %d and -idle is %v; both must be above 0", o.runs, o.idle)
	}
	_, _ = fmt.Fprint(out, "| members × partitions | measure | franz-go | assignkit | ratio |\n|---|---|--:|--:|--:|\n")
	for _, s := range chosen {
		err = withCluster(ctx, func(brokers []string) error { return compare(ctx, out, brokers, s, o) })
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return nil
}

// compare lets the clients take turns, and prints the rows of one shape.
func compare(ctx context.Context, out io.Writer, brokers []string, group shape, opts options) error {
	err := createTopics(ctx, brokers, group.topics)
	if err != nil {
		return err
	}

	var results [2][]result
	for run := range opts.runs {
		for i, start := range []starter{startFranz, startAssignkit} {
			trial := &experiment{
				shape: group, brokers: brokers, group: fmt.Sprint("scale-", run, "-", i), settle: opts.settle,
			}
			if group.idles && run == opts.runs-1 {
				trial.idle = opts.idle
			}
			r, err := trial.run(ctx, start)
			if err != nil {
				return err
			}
			results[i] = append(results[i], r)
		}
	}

	// A row has the medians of the last runs. Only the very last run measures
	// the idle cost, so those rows ask for one.
	row := func(measure, format string, runs int, of func(result) float64) {
		theirs := stats.MedianOf(results[0][opts.runs-runs:], of)
		ours := stats.MedianOf(results[1][opts.runs-runs:], of)
		_, _ = fmt.Fprintf(out, "| %s | %s | "+format+" | "+format+" | %.2f |\n",
			group.name, measure, theirs, ours, ours/theirs)
	}
	if !group.load {
		row("bytes until settled", "%.1f MB", opts.runs, func(r result) float64 { return r.bytes / 1e6 })
		row("of those, offset lookups", "%.1f MB", opts.runs, func(r result) float64 { return r.lookups / 1e6 })
		row("first record", "%.1f s", opts.runs, func(r result) float64 { return r.first.Seconds() })
	}
	if group.idles {
		row("idle bytes of a member in 10 s", "%.3f MB", 1, func(r result) float64 { return r.idleBytes / 1e6 })
		row("idle CPU time in 10 s", "%.2f s", 1, func(r result) float64 { return r.idleCPU.Seconds() })
	}
	return nil
}
