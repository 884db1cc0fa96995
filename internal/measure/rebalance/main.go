// Command rebalance compares assignkit's consumer with other clients on real
// brokers. It measures delivery gaps in rebalances and failures, repeated and
// lost records, and CPU time. Run it from the repository's root:
//
//	go -C internal/measure/rebalance run .
//
// README.md explains the method and how to add a client.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/assignkit/assignkit/consumer/sentinel"
)

func main() {
	play()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

// play checks whether this process is a child of the benchmark. If so, it runs
// the child's task and exits. A child is a group member, a sentinel that
// reports a member's death, a throughput reader or a CPU burner. In the parent
// process, play returns at once.
func play() {
	sentinel.Main()
	if text := os.Getenv(memberVariable); text != "" {
		os.Exit(playMember(text, os.Stdin, os.Stdout, os.Stderr))
	}
	if text := os.Getenv(childVariable); text != "" {
		os.Exit(child(text, os.Stdout, os.Stderr))
	}
	if threads, err := strconv.Atoi(os.Getenv(overloadVariable)); err == nil {
		overload(threads, os.Stdin)
		os.Exit(exitOK)
	}
}

// Exit codes.
const (
	exitOK = iota
	exitFailed
	exitUsage
)

// options holds the parsed flags.
type options struct {
	liveHeap         uint // in MiB
	scenario, client *regexp.Regexp
	reader           *regexp.Regexp // nil selects all readers
	times            int            // runs per scenario and client; 0 selects the scenario's default
	// brokers is the cluster size: "1", "3" or "both". If it is empty,
	// assignkit runs on both sizes and other clients run on one broker.
	brokers         string
	quick           bool
	records         int
	settings        settings
	deploys         settings // settings for scenarios that restart many members
	json, summary   bool
	markdown, chart string
	profiles        string // directory for saramagroup's CPU profiles
	check           bool
	requireJava     bool
}

// run executes the command and returns its exit code.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	o, err := parse(args, stderr)
	if errors.Is(err, flag.ErrHelp) {
		return exitOK
	}
	if err != nil {
		fmt.Fprintln(stderr, "rebalance:", err)
		return exitUsage
	}
	r, err := measure(ctx, o, stderr)
	if err == nil {
		err = write(&o, r, stdout)
	}
	if err != nil {
		fmt.Fprintln(stderr, "rebalance:", err)
		return exitFailed
	}
	for _, v := range r.Verdicts {
		if o.check && v.Outcome == missed {
			fmt.Fprintln(stderr, "rebalance: missed:", v.Target+":", v.Measured)
			return exitFailed
		}
	}
	return exitOK
}

func parse(args []string, stderr io.Writer) (options, error) {
	opts := options{
		records: 3_000_000,
		settings: settings{
			Partitions: 12, Every: 10 * time.Millisecond, Slow: 3 * time.Second, Patience: 90 * time.Second,
		},
		deploys: settings{
			Partitions: 200, Every: 50 * time.Millisecond, Members: 10, Quiet: time.Second, Patience: 2 * time.Minute,
		},
	}

	flags := flag.NewFlagSet("rebalance", flag.ContinueOnError)
	flags.SetOutput(stderr)
	scenario := flags.String("scenario", "", "run what matches this `regex`: "+scenarioNames()+"; default: all")
	chosen := flags.String("client", "",
		"measure clients that match this `regex`, such as assignkit or 'sarama/coop|java'; default: all")
	flags.Func("reader", "in CPU measurements, run the readers that match this `regex`; default: all",
		func(text string) (err error) {
			opts.reader, err = regexp.Compile(text)
			return err
		})
	flags.IntVar(&opts.times, "n", 0,
		"`number` of runs of each scenario with each client; "+
			"0: as many as each scenario needs, fewer with other clients than ours")
	flags.StringVar(&opts.brokers, "brokers", "",
		"`1, 3 or both`: on how many; default: assignkit on both, others on 1")
	flags.BoolVar(&opts.quick, "quick", false,
		"one run, few records, fast heartbeats, and unless told otherwise assignkit only, on one broker, without "+
			strings.Join(tooLong, " and ")+": a minute, to see that everything works")
	flags.IntVar(&opts.settings.Overload, "overload", 8, "`number` of busy threads per core in scenario crowd")
	heartbeat := flags.Duration("heartbeat", 0,
		"heartbeat `interval` of all clients in classic groups; 0: their defaults")
	flags.UintVar(&opts.liveHeap, "live-heap", serviceHeap,
		"`MiB` of other data that each reader of a CPU measurement keeps")
	flags.BoolVar(&opts.json, "json", false, "print JSON instead of tables")
	flags.BoolVar(&opts.summary, "summary", false, "print only the headline ratios, as Markdown")
	flags.StringVar(&opts.markdown, "markdown", "", "also write a page of Markdown to this `file`")
	flags.StringVar(&opts.chart, "chart", "",
		"also draw how long partitions are silent in joins, as SVG, to this `file`")
	flags.StringVar(&opts.profiles, "profiles", "",
		"write CPU profiles of Run and saramagroup to this existing `directory`")
	flags.BoolVar(&opts.check, "check", false, "exit with 1 if assignkit fails a check, such as by losing a record")
	flags.BoolVar(&opts.requireJava, "require-java", false,
		"fail if Java's client cannot be run, instead of leaving it out")
	if err := flags.Parse(args); err != nil {
		return opts, err
	}
	if flags.NArg() > 0 {
		return opts, fmt.Errorf("%q: only flags are taken", flags.Arg(0))
	}

	// Apply -quick first, so that -heartbeat overrides its interval.
	if opts.quick {
		opts.records = 80_000
		opts.settings.Heartbeat = 300 * time.Millisecond
		opts.settings.Slow = time.Second
		opts.deploys.Heartbeat = 300 * time.Millisecond
		opts.deploys.Partitions = 16
		opts.deploys.Members = 2
		opts.deploys.Quiet = 0
		if *chosen == "" {
			*chosen = "^" + ours + "$"
		}
	}
	if *heartbeat < 0 {
		return opts, errors.New("-heartbeat must not be negative")
	}
	if *heartbeat > 0 {
		opts.settings.Heartbeat, opts.deploys.Heartbeat = *heartbeat, *heartbeat
	}

	if opts.json && opts.summary {
		return opts, errors.New("-json and -summary exclude each other")
	}
	if opts.times < 0 {
		return opts, errors.New("-n must not be negative")
	}
	if opts.settings.Overload < 0 {
		return opts, errors.New("-overload must not be negative")
	}
	if !slices.Contains([]string{"", "1", "3", "both"}, opts.brokers) {
		return opts, fmt.Errorf("-brokers %s: there are 1, 3 and both", opts.brokers)
	}

	var err error
	opts.scenario, err = regexp.Compile(*scenario)
	if err != nil {
		return opts, fmt.Errorf("-scenario: %w", err)
	}
	opts.client, err = regexp.Compile(*chosen)
	if err != nil {
		return opts, fmt.Errorf("-client: %w", err)
	}
	if opts.chart != "" && !opts.scenario.MatchString(charted) {
		return opts, fmt.Errorf("-chart draws scenario %s, which -scenario leaves out", charted)
	}
	return opts, nil
}

// write prints the report and writes the requested files. It attempts every
// output, even if one fails.
func write(o *options, r *Report, stdout io.Writer) error {
	var errs []error
	switch {
	case o.json:
		e := json.NewEncoder(stdout)
		e.SetIndent("", "  ")
		errs = append(errs, e.Encode(r))
	case o.summary:
		errs = append(errs, r.writeSummary(stdout))
	default:
		errs = append(errs, r.writeText(stdout))
	}
	if o.chart != "" {
		errs = append(errs, writeFile(o.chart, r.writeChart))
	}
	if o.markdown != "" {
		errs = append(errs, writeFile(o.markdown, func(w io.Writer) error { return r.writeMarkdown(w, o.picture()) }))
	}
	return errors.Join(errs...)
}

// picture returns the chart's path relative to the Markdown report, or "" if
// there is no chart.
func (o *options) picture() string {
	if o.chart == "" {
		return ""
	}
	if near, err := filepath.Rel(filepath.Dir(o.markdown), o.chart); err == nil {
		return filepath.ToSlash(near)
	}
	return o.chart
}

func writeFile(name string, write func(io.Writer) error) error {
	f, err := os.Create(filepath.Clean(name))
	if err != nil {
		return err
	}
	return errors.Join(write(f), f.Close())
}
