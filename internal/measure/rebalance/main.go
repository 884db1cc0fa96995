// Command rebalance compares assignkit's consumer with other clients on real
// brokers. It measures delivery gaps in rebalances, CPU time and memory, and
// prints the Markdown tables that the pages show. Run it from the repository's
// root:
//
//	go -C internal/measure/rebalance run . -scenario '^join$'
//
// README.md explains the method and how to add a client.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// Exit codes.
const (
	exitOK = iota
	exitFailed
	exitUsage
)

func main() {
	runIfChild()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

// runIfChild runs a child process's task and exits. A child is a reader or a
// CPU burner. In the parent process, runIfChild returns at once.
func runIfChild() {
	if text := os.Getenv(childVariable); text != "" {
		if err := child(text, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(exitFailed)
		}
		os.Exit(exitOK)
	}
	if threads, err := strconv.Atoi(os.Getenv(overloadVariable)); err == nil {
		overload(threads, os.Stdin)
		os.Exit(exitOK)
	}
}

// run executes the command and returns its exit code.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	opts, err := parse(args, stderr)
	if errors.Is(err, flag.ErrHelp) {
		return exitOK
	}
	if err != nil {
		fmt.Fprintln(stderr, "rebalance:", err)
		return exitUsage
	}

	r := &runner{options: opts, progress: log.New(stderr, "", log.Ltime)}
	if err := r.measure(ctx, stdout); err != nil {
		fmt.Fprintln(stderr, "rebalance:", err)
		return exitFailed
	}
	return exitOK
}

// options holds the parsed flags.
type options struct {
	scenario, client, reader regexp.Regexp

	runs, brokers   int
	heartbeat       time.Duration
	liveHeap        uint // in MiB
	chart, profiles string
	quick, check    bool
}

// quickScenarios are those that -quick runs, unless -scenario is given.
const quickScenarios = "^(join|leave|throughput|deliveries|drop-in|log-end)"

func parse(args []string, stderr io.Writer) (*options, error) {
	opts := &options{}
	all := regexp.MustCompile("")
	known := strings.Join(scenarioNames(), ", ")

	flags := flag.NewFlagSet("rebalance", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.TextVar(&opts.scenario, "scenario", all, "run the scenarios that match this `regex`: "+known)
	flags.TextVar(&opts.client, "client", all,
		"in rebalances, compare assignkit with the clients that match this `regex`, such as 'sarama/coop|java'")
	flags.TextVar(&opts.reader, "reader", all, "for CPU time and memory, run the readers that match this `regex`")
	flags.IntVar(&opts.runs, "n", 1, "`number` of runs of each scenario with each client")
	flags.IntVar(&opts.brokers, "brokers", 1, "`number` of brokers in join and leave")
	flags.DurationVar(&opts.heartbeat, "heartbeat", 0,
		"heartbeat `interval` of all clients in classic groups; 0: their defaults")
	flags.UintVar(&opts.liveHeap, "live-heap", serviceHeap,
		"`MiB` of other data that each reader of a CPU measurement keeps")
	flags.StringVar(&opts.chart, "chart", "", "also draw the gaps of scenario join, as SVG, to this `file`")
	flags.StringVar(&opts.profiles, "profiles", "", "write each reader's CPU profile to this existing `directory`")
	flags.BoolVar(&opts.quick, "quick", false,
		"few records, fast heartbeats and no long scenarios, only to see that everything works")
	flags.BoolVar(&opts.check, "check", false, "fail if assignkit loses, repeats or reorders a record in a rebalance")
	if err := flags.Parse(args); err != nil {
		return nil, err
	}

	if opts.quick && opts.scenario.String() == "" {
		opts.scenario = *regexp.MustCompile(quickScenarios)
	}
	if opts.quick && opts.heartbeat == 0 {
		opts.heartbeat = 300 * time.Millisecond
	}

	switch {
	case flags.NArg() > 0:
		return nil, fmt.Errorf("%q: only flags are taken", flags.Arg(0))
	case opts.runs < 1 || opts.brokers < 1:
		return nil, errors.New("-n and -brokers must be at least 1")
	case opts.heartbeat < 0:
		return nil, errors.New("-heartbeat must not be negative")
	case !slices.ContainsFunc(scenarioNames(), opts.scenario.MatchString):
		return nil, fmt.Errorf("-scenario %s: no such scenario; there are %s", &opts.scenario, known)
	case opts.chart != "" && !opts.scenario.MatchString(joinName):
		return nil, fmt.Errorf("-chart draws scenario %s, which -scenario leaves out", joinName)
	}
	return opts, nil
}

// A benchmark is a set of scenarios that share a cluster and their tables.
type benchmark struct {
	scenarios []string
	brokers   int  // 0 leaves the number to -brokers
	sasl      bool // the brokers accept connections from a [link]
	measure   func(r *runner, ctx context.Context, cluster *kafkatest.Cluster) ([]table, error)
}

var benchmarks = []benchmark{
	{scenarios: stringsOf(pauseScenarios), measure: (*runner).measurePauses},
	{scenarios: []string{protocolName}, brokers: 1, measure: (*runner).measureProtocol},
	{scenarios: stringsOf(applicationScenarios), brokers: 1, measure: (*runner).measureApplications},
	{scenarios: []string{stateName}, brokers: 1, measure: (*runner).measureState},
	{scenarios: []string{networkName}, brokers: 3, sasl: true, measure: (*runner).measureNetwork},
	readingBenchmark(throughputShapes, 1, throughputTables),
	readingBenchmark(deliveriesShapes, 1, deliveriesTables),
	readingBenchmark(dropInShapes, 1, dropInTables),
	readingBenchmark(logEndShapes, 1, logEndTables),
	readingBenchmark(memoryShapes, 3, memoryTables),
}

func scenarioNames() (names []string) {
	for _, b := range benchmarks {
		names = append(names, b.scenarios...)
	}
	return names
}

func stringsOf[T fmt.Stringer](list []T) (texts []string) {
	for _, item := range list {
		texts = append(texts, item.String())
	}
	return texts
}

// A runner holds the state of one invocation.
type runner struct {
	*options
	progress  *log.Logger
	classPath string // of the compiled driver/Member.java
}

// measure runs the selected benchmarks, each on a new cluster, and prints their
// tables. It stops at the first failure, so that no table silently lacks a
// client.
func (r *runner) measure(ctx context.Context, out io.Writer) error {
	classes, classPath, err := kafkatest.Compile(ctx, "Member.java", memberSource)
	defer func() { _ = os.RemoveAll(classes) }()
	if err != nil {
		return err
	}
	r.classPath = classPath

	var texts []string
	for _, b := range benchmarks {
		if !slices.ContainsFunc(b.scenarios, r.scenario.MatchString) {
			continue
		}
		err := kafkatest.Run(ctx, r.clusterConfig(b), func(cluster *kafkatest.Cluster) error {
			tables, err := b.measure(r, ctx, cluster)
			texts = append(texts, stringsOf(tables)...)
			return err
		})
		if err != nil {
			return err
		}
	}
	_, err = io.WriteString(out, strings.Join(texts, "\n"))
	return err
}

func (r *runner) clusterConfig(b benchmark) kafkatest.Config {
	config := kafkatest.Config{Brokers: cmp.Or(b.brokers, r.brokers), Properties: map[string]string{
		"auto.leader.rebalance.enable": "false", // keeps coordinators from moving during a run
	}}
	if b.sasl {
		config.Users = map[string]string{linkUser: linkPassword}
		// The proxy ends TLS, so the secure listener has only SASL.
		const protocols = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_PLAINTEXT,MUTUAL:SSL"
		config.Properties["listener.security.protocol.map"] = protocols
	}
	return config
}

// A table holds rows of cells. The first row is the head.
type table [][]string

// none fills a cell whose figure was not measured.
const none = "–"

// String formats the table as Markdown.
func (t table) String() string {
	var b strings.Builder
	for i, cells := range t {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(cells, " | "))
		if i == 0 {
			fmt.Fprintf(&b, "|%s\n", strings.Repeat("---|", len(cells)))
		}
	}
	return b.String()
}
