package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/cluster"
	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/local"
	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/manual"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/internal/testkit/poll"
)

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
	paths := []string{"docs/guide/production.md", "docs/operate/run-on-kubernetes.md"}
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
