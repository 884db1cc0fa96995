// Command peers compares the speed, balance and stickiness of assignkit's
// assignors with those of other libraries. It checks every assignment with
// [strategy.Validate] and scores it with [strategy.Measure]. Run it from the
// repository's root:
//
//	go -C internal/measure/peers run .
//
// Each Go peer runs in a child process, so that it can be killed if it hangs or
// exhausts memory. Java's assignors share one JVM. README.md explains the
// method and how to add a peer.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"syscall"
	"time"
)

func main() {
	if isChild() {
		os.Exit(child(os.Stdin, os.Stdout, all(nil)))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

// Exit codes.
const (
	exitOK = iota
	exitFailed
	exitUsage
)

// options holds the parsed flags.
type options struct {
	shapes, peers *regexp.Regexp
	quick, grid   bool
	brief         bool
	locality      bool
	output        string
	limits        limits
	requireJava   bool
	check         bool
}

// run executes the command and returns its exit code.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	o, err := parse(args, stderr)
	if errors.Is(err, flag.ErrHelp) {
		return exitOK
	}
	if err != nil {
		fmt.Fprintln(stderr, "peers:", err)
		return exitUsage
	}
	missed := 0
	if o.locality {
		err = compareLocality(ctx, o, stdout)
	} else {
		missed, err = compare(ctx, o, stdout)
	}
	switch {
	case err != nil:
		fmt.Fprintln(stderr, "peers:", err)
		return exitFailed
	case o.check && missed > 0:
		fmt.Fprintln(stderr, "peers: the quality check failed; see the last section")
		return exitFailed
	}
	return exitOK
}

func parse(args []string, stderr io.Writer) (options, error) {
	var opts options
	flags := flag.NewFlagSet("peers", flag.ContinueOnError)
	flags.SetOutput(stderr)
	shapes := flags.String("shapes", "",
		"measure the cases that match this `regex`, such as ^nested or step=join; default: all")
	peers := flags.String("peers", "",
		"ask the assignors that match this `regex`, such as franz-go or 'java/.*sticky'; ours is always asked")
	flags.BoolVar(&opts.quick, "quick", false, "measure small groups only, with few calls")
	flags.BoolVar(&opts.grid, "grid", false,
		"measure the grid of package bench: hundreds of groups, with 5 calls or more, fewer of slow peers, "+
			"and a limit of 2s unless others are asked for")
	flags.BoolVar(&opts.brief, "brief", false, "with -grid, print no line for each group, only how peers stand")
	flags.BoolVar(&opts.locality, "locality", false,
		"count rack-local partitions and moves while partition leaders move")
	flags.StringVar(&opts.output, "o", "markdown", "print as `markdown` or json")
	flags.DurationVar(&opts.limits.Time, "limit", 20*time.Second,
		"`time` for one call; a peer that takes longer is ended")
	flags.IntVar(&opts.limits.Calls, "calls", 10,
		"`number` of calls of each peer on each group, "+
			"as long as they and what prepares them take no more than half the limit")
	flags.IntVar(&opts.limits.Megabytes, "memory", 4096,
		"`megabytes` that a peer may use; one that takes more is ended")
	flags.BoolVar(&opts.requireJava, "require-java", false,
		"fail if Java's assignors cannot be run, instead of leaving them out")
	flags.BoolVar(&opts.check, "check", false,
		"exit with 1 if an assignment of ours is invalid, or worse than a peer's")
	if err := flags.Parse(args); err != nil {
		return opts, err
	}

	if flags.NArg() > 0 {
		return opts, fmt.Errorf("%q: only flags are taken", flags.Arg(0))
	}
	if opts.output != "markdown" && opts.output != "json" {
		return opts, fmt.Errorf("-o %s: it is markdown or json", opts.output)
	}
	if opts.limits.Time <= 0 || opts.limits.Calls < 1 || opts.limits.Megabytes < 1 {
		return opts, errors.New("-limit, -calls and -memory must be more than 0")
	}
	if opts.quick && opts.grid {
		return opts, errors.New("-quick and -grid are groups of their own: choose one")
	}
	if opts.brief && !opts.grid {
		return opts, errors.New("-brief is for -grid")
	}
	if err := opts.checkLocality(flags); err != nil {
		return opts, err
	}

	opts.adjustLimits(flags)

	var err error
	opts.shapes, err = regexp.Compile(*shapes)
	if err != nil {
		return opts, fmt.Errorf("-shapes: %w", err)
	}
	opts.peers, err = regexp.Compile(*peers)
	if err != nil {
		return opts, fmt.Errorf("-peers: %w", err)
	}
	return opts, nil
}

// checkLocality rejects flags that have no effect with -locality.
func (o *options) checkLocality(f *flag.FlagSet) (err error) {
	f.Visit(func(f *flag.Flag) {
		if o.locality && !slices.Contains([]string{"locality", "peers", "limit", "memory", "require-java"}, f.Name) {
			err = fmt.Errorf("-locality cannot be used with -%s", f.Name)
		}
	})
	return err
}

// adjustLimits shortens each measurement for -quick and -grid.
func (o *options) adjustLimits(f *flag.FlagSet) {
	given := map[string]bool{}
	f.Visit(func(f *flag.Flag) { given[f.Name] = true })
	o.limits.Warm = time.Second
	if o.quick {
		o.limits.Warm = 50 * time.Millisecond
		o.limits.Calls = min(o.limits.Calls, 5)
	}
	if o.grid {
		o.limits.Warm = 20 * time.Millisecond // warmUp has already warmed the JVM
		o.limits.Least = 30 * time.Millisecond
		if !given["calls"] {
			o.limits.Calls, o.limits.Most = 5, 200*time.Millisecond
		}
		if !given["limit"] {
			o.limits.Time = 2 * time.Second
		}
	}
}

// selection returns the set of cases from which the -shapes flag picks.
func (o *options) selection() selection {
	switch {
	case o.quick:
		return quickCases
	case o.grid:
		return gridCases
	}
	return largeCases
}

// compare measures the assignors and prints the results. It returns the number
// of failed checks.
func compare(ctx context.Context, opts options, out io.Writer) (missed int, err error) {
	cases := opts.selection().match(opts.shapes)
	if len(cases) == 0 {
		return 0, fmt.Errorf("-shapes %s: no such case; there are\n%s", opts.shapes, names(opts.selection()()))
	}

	java := &javaLibrary{megabytes: opts.limits.Megabytes}
	defer java.close()
	peers := choose(all(java), opts.peers)
	// Our own assignors are always chosen, whatever the pattern.
	if len(peers) == len(ourPeers()) {
		return 0, fmt.Errorf("-peers %s: no such assignor; there are\n%s", opts.peers, names(all(java)))
	}

	if wantsJava(peers) {
		if err := java.open(ctx); err != nil && (opts.requireJava || ctx.Err() != nil) {
			return 0, fmt.Errorf("java: %w", err)
		}
	}
	if opts.grid {
		if err := warmUp(ctx, cases, peers, opts.limits); err != nil {
			return 0, err
		}
	}

	output := newPrinter(&opts, out)
	output.start(opts.limits)
	results := report{Limits: opts.limits, grid: opts.grid}
	for _, c := range cases {
		t, err := results.measure(ctx, c, peers)
		if err != nil {
			return 0, err
		}
		output.table(&t)
		results.Tables = append(results.Tables, t)
	}

	results.Summary = results.summarize()
	results.Verdicts = []verdict{checkQuality(&results)}
	for _, v := range results.Verdicts {
		if v.Outcome == outcomeMissed {
			missed++
		}
	}
	err = output.end(&results)
	return missed, err
}

// measure runs the peers on one case, ours first. It skips a peer that exceeded
// a limit on a smaller group.
func (r *report) measure(ctx context.Context, c Case, peers []Peer) (table, error) {
	t := table{Case: c}
	for i := range peers {
		if result, ok := r.inferFailure(&peers[i], c); ok {
			t.Results = append(t.Results, result)
			continue
		}
		l, headline := r.Limits, peers[i].headline()
		if !headline {
			l.Least /= 6
		}
		result, err := runPeer(ctx, &peers[i], c, l)
		// Retry once, because after a timeout this peer is skipped on all
		// larger groups.
		if err == nil && r.grid && headline && result.Status == Late {
			result, err = runPeer(ctx, &peers[i], c, l)
		}
		if err != nil {
			return t, err
		}
		t.Results = append(t.Results, result)
	}
	if !r.grid {
		return t, nil
	}
	return t, t.repeatIfClose(peers, func(p *Peer) (Result, error) { return runPeer(ctx, p, c, r.Limits) })
}

// runPeer examines a peer in a child process, unless the peer already has its
// own process.
func runPeer(ctx context.Context, p *Peer, c Case, l limits) (Result, error) {
	var result Result
	if p.Outside {
		g, err := c.Group(ctx)
		if err != nil {
			return result, err
		}
		result = examine(ctx, p, g, l, nil)
	} else {
		var err error
		result, err = isolate(ctx, p, c, l)
		if err != nil {
			return result, err
		}
	}
	return result, ctx.Err() // an interrupted result is meaningless
}
