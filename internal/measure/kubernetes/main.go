// Command kubernetes runs the manifests of the manual under Kubernetes'
// own controllers, with a real broker, and checks deploys against limits. The
// kubelet is a stand-in that runs pods as local processes. See README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/app"
	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/cluster"
	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/local"
	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/manual"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/internal/testkit/poll"
)

const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2
)

type options struct {
	controls bool
	keep     string
	parallel int
	seed     uint64
}

func main() {
	// Pods run this executable too.
	settings := os.Getenv(app.Variable)
	if settings != "" {
		err := app.Run(settings, os.Args[1:])
		os.Exit(exitCode(err, os.Stderr))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	code := command(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

func command(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	var o options
	flags := o.flags(stderr)
	err := flags.Parse(args)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return exitOK
	case err != nil:
		return exitUsage
	case flags.NArg() == 0:
		flags.Usage()
		return exitUsage
	case o.parallel < 1:
		fmt.Fprintf(stderr, "-parallel is %d; it must be 1 or more\n", o.parallel)
		return exitUsage
	}
	setups, err := plan(flags.Args(), o.controls)
	if err != nil {
		fmt.Fprintln(stderr, err)
		return exitUsage
	}
	results, err := runAll(ctx, o, setups, stderr)
	judge(results)
	printErr := printResults(stdout, results)
	return exitCode(errors.Join(err, printErr, failures(results)), stderr)
}

func (o *options) flags(output io.Writer) *flag.FlagSet {
	flags := flag.NewFlagSet("kubernetes", flag.ContinueOnError)
	flags.SetOutput(output)
	flags.Usage = func() {
		fmt.Fprintln(output, "usage: go run ./internal/measure/kubernetes [flags] all | SCENARIO[/CONTROL]...")
		flags.PrintDefaults()
	}
	flags.BoolVar(&o.controls, "controls", true, "run all controls, and not only those that a limit needs")
	flags.StringVar(&o.keep, "keep", "", "keep timelines, journals and logs below this `directory`")
	flags.IntVar(&o.parallel, "parallel", 8, "how many experiments run side by side")
	flags.Uint64Var(&o.seed, "seed", 1, "the seed for the pods' start-up times")
	return flags
}

func exitCode(err error, stderr io.Writer) int {
	if err != nil {
		fmt.Fprintln(stderr, err)
		return exitFailed
	}
	return exitOK
}

// A rig holds what the experiments of a run share.
type rig struct {
	page     *manual.Page
	cluster  *cluster.Cluster
	broker   string
	logs     string // the directory for all logs
	seed     uint64
	progress *log.Logger
}

// runAll starts the servers, runs the setups and stops the servers. After an
// interruption or a server's failure, it returns the experiments that had finished.
func runAll(ctx context.Context, opts options, setups []setup, progress io.Writer) (results []*result, err error) {
	// Check the machine and the input files before any server starts.
	err = local.CheckSystem()
	if err != nil {
		return nil, err
	}
	err = cluster.CheckPrograms()
	if err != nil {
		return nil, err
	}
	testRig := &rig{seed: opts.seed, progress: log.New(progress, "", log.Ltime)}
	testRig.page, err = readPage(setups)
	if err != nil {
		return nil, err
	}
	alerts, err := os.ReadFile("examples/alerts/assignkit.yaml")
	if err != nil {
		return nil, fmt.Errorf("%w; run this at the top of the repository", err)
	}

	testRig.logs, err = createLogDirectory(opts.keep)
	if err != nil {
		return nil, err
	}
	if opts.keep == "" {
		defer func() { err = errors.Join(err, os.RemoveAll(testRig.logs)) }()
	} else {
		testRig.progress.Print("logs are in ", testRig.logs)
	}

	testRig.progress.Print("starting the servers")
	runExperiments := func(ctx context.Context, c *cluster.Cluster) error {
		testRig.cluster = c
		results = testRig.runExperiments(ctx, setups, opts.parallel)
		return context.Cause(ctx)
	}
	err = kafkatest.Run(ctx, kafkatest.Config{}, func(kafka *kafkatest.Cluster) error {
		testRig.broker = kafka.Addrs()[0]
		settings := cluster.Options{
			Logs: testRig.logs, Alerts: hasten(string(alerts)), AlertScrapes: cluster.ScrapeInterval / haste,
		}
		return cluster.Run(ctx, settings, runExperiments)
	})
	return results, err
}

// readPage reads the manifests from the manual, and checks that each setup's
// changes fit them.
func readPage(setups []setup) (*manual.Page, error) {
	paths := []string{"docs/guide/own-consumer.md", "docs/operate/run-on-kubernetes.md"}
	var text []byte
	for _, path := range paths {
		part, err := os.ReadFile(path)
		if err != nil {
			return nil, fmt.Errorf("%w; run this at the top of the repository", err)
		}
		text = append(append(text, part...), '\n')
	}
	page, err := manual.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", paths, err)
	}
	for _, s := range setups {
		_, err = s.manifest(page)
		if err != nil {
			return nil, fmt.Errorf("%s does not fit %s: %w", s, paths, err)
		}
	}
	return page, nil
}

// createLogDirectory creates a directory in parent, or a temporary one.
func createLogDirectory(parent string) (string, error) {
	if parent == "" {
		return os.MkdirTemp("", "assignkit-logs-*")
	}
	err := os.MkdirAll(parent, 0o755)
	if err != nil {
		return "", err
	}
	return os.MkdirTemp(parent, time.Now().Format("20060102-150405-*"))
}

func (r *rig) runExperiments(ctx context.Context, setups []setup, parallel int) []*result {
	results := make([]*result, len(setups))
	var group errgroup.Group
	group.SetLimit(parallel)
	for i, s := range setups {
		group.Go(func() error {
			results[i] = r.runAndReport(ctx, s)
			return nil
		})
		// Starting many pods at once would delay the records of other experiments.
		err := poll.Sleep(ctx, 2*time.Second)
		if err != nil {
			break
		}
	}
	_ = group.Wait() // each result has its own error
	return slices.DeleteFunc(results, func(r *result) bool { return r == nil })
}

// runAndReport returns nil if ctx ends before the experiment does.
func (r *rig) runAndReport(ctx context.Context, s setup) *result {
	if ctx.Err() != nil {
		return nil
	}
	r.progress.Print(s, " started")
	start := time.Now()
	result := r.runExperiment(ctx, s)
	if ctx.Err() != nil {
		return nil
	}
	r.progress.Printf("%s ended after %v: %s", s, time.Since(start).Round(time.Second), result.summary())
	return result
}
