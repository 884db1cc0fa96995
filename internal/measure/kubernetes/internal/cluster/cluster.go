// Package cluster runs Kubernetes' control plane and Prometheus on loopback,
// and talks to them. It has no scheduler and no kubelet.
package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/local"
	"github.com/assignkit/assignkit/internal/testkit/poll"
)

// Options say what to run.
type Options struct {
	Logs         string        // the directory for the servers' logs
	Alerts       string        // the text of a file of alerting rules
	AlertScrapes time.Duration // the scrape interval for those
}

// A Cluster is a running control plane. It is safe for concurrent use.
type Cluster struct {
	options Options
	dir     string // for data and settings
	servers sync.WaitGroup
	fail    context.CancelCauseFunc

	client     *http.Client
	token      string
	apiServer  string // its URL
	prometheus string // its URL
	alerting   string // the URL of the Prometheus with the alerts
	sources    sync.Map
}

// Run starts a cluster, calls do, and then kills the servers and removes their
// data. If a server exits, the context of do ends with that as its cause.
func Run(ctx context.Context, options Options, do func(context.Context, *Cluster) error) (err error) {
	dir, err := os.MkdirTemp("", "assignkit-cluster-*")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	c := &Cluster{options: options, dir: dir, fail: cancel}
	defer func() {
		cancel(nil)
		c.servers.Wait()
		err = errors.Join(err, os.RemoveAll(dir))
	}()
	err = c.startControlPlane(ctx)
	if err != nil {
		return err
	}
	err = c.startMetrics(ctx)
	if err != nil {
		return err
	}
	return do(ctx, c)
}

func (c *Cluster) path(name string) string { return filepath.Join(c.dir, name) }

// startServer runs a program in the cluster's directory until ctx ends.
func (c *Cluster) startServer(ctx context.Context, name string, args ...string) error {
	return c.startServerAs(ctx, name, name, args...)
}

// startServerAs is startServer, with another name for the log.
func (c *Cluster) startServerAs(ctx context.Context, name, program string, args ...string) error {
	output, err := os.Create(filepath.Join(c.options.Logs, name+".log"))
	if err != nil {
		return err
	}
	defer func() { _ = output.Close() }() // the child has its own copy
	cmd := local.Command(ctx, program, args...)
	cmd.Dir = c.dir
	cmd.Stdout = output
	cmd.Stderr = output
	err = cmd.Start()
	if err != nil {
		return err
	}
	c.servers.Go(func() {
		_ = cmd.Wait() // any exit is a failure, unless ctx has ended
		c.fail(fmt.Errorf("%s ended (%s); its log ends with:\n%s", name, cmd.ProcessState, tail(output.Name())))
	})
	return nil
}

func tail(path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-1000):])
}

// await waits until the API server serves a path.
func (c *Cluster) await(ctx context.Context, path string) error {
	const patience = 3 * time.Minute
	deadline := time.Now().Add(patience)
	for {
		err := c.Send(ctx, http.MethodGet, path, nil)
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the API server is not ready after %v: %w", patience, err)
		}
		err = poll.Sleep(ctx, 500*time.Millisecond)
		if err != nil {
			return err
		}
	}
}
