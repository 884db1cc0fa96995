package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// throughputName is the name of the first throughput workload. The other
// throughput workloads use it as a name prefix.
const throughputName = "throughput"

// measure runs the selected scenarios. A client's failures are in the report;
// an error means that the benchmark itself failed.
func measure(ctx context.Context, o options, progress io.Writer) (*Report, error) {
	lib := &javaLibrary{}
	defer lib.close()
	list := choose(clients(lib), o.client)
	if len(list) == 0 {
		return nil, fmt.Errorf("-client %s: no such client; there are\n%s", o.client, names(clients(lib)))
	}
	r := &Report{Settings: o.settings, Deploys: o.deploys, Records: o.records}
	m := &runner{options: &o, report: r, java: lib, clients: list, progress: progress}
	legs, err := m.plan()
	if err != nil {
		return nil, err
	}
	m.announce(legs)
	for _, kind := range []clusterKind{{brokers: 1}, {brokers: 3}, {brokers: networkBrokers, sasl: true}} {
		here := slices.DeleteFunc(slices.Clone(legs), func(l leg) bool {
			return clusterKind{l.brokers, l.sasl} != kind
		})
		if len(here) == 0 {
			continue
		}
		if err := withCluster(ctx, kind, func(c *kafkatest.Cluster) error { return m.run(ctx, c, here) }); err != nil {
			return nil, err
		}
	}
	r.Verdicts = r.check()
	return r, nil
}

func names(list []client) string {
	var all []string
	for _, c := range list {
		all = append(all, c.name)
	}
	return strings.Join(all, "\n")
}

// A runner holds the state of one invocation.
type runner struct {
	options  *options
	report   *Report
	java     *javaLibrary
	clients  []client
	progress io.Writer
}

// run runs the given parts of the benchmark on one cluster.
func (m *runner) run(ctx context.Context, cluster *kafkatest.Cluster, legs []leg) error {
	if slices.ContainsFunc(legs, func(l leg) bool { return l.java }) {
		if err := m.openJava(ctx); err != nil {
			return err
		}
	}
	for i := range legs {
		started := time.Now()
		if err := legs[i].run(ctx, cluster); err != nil {
			return err
		}
		m.logf("%v took %v", &legs[i], time.Since(started).Round(time.Second))
	}
	return nil
}

// openJava compiles the Java member. The jars were downloaded when the brokers
// started.
func (m *runner) openJava(ctx context.Context) error {
	if m.java.classes != "" {
		return nil
	}
	if err := m.java.open(ctx); err != nil {
		if m.options.requireJava || !errors.Is(err, errNoJava) {
			return err
		}
		m.logf("%v", err)
	}
	return ctx.Err()
}

func (m *runner) logf(format string, args ...any) {
	fmt.Fprintf(m.progress, "%s "+format+"\n", append([]any{time.Now().Format(time.TimeOnly)}, args...)...)
}

// scenario runs a scenario with each client. Clients take turns, so that
// changes in machine load affect them alike.
func (m *runner) scenario(ctx context.Context, cluster *kafkatest.Cluster, scene *scenario, list []client) error {
	// A scenario that mixes two libraries in a group uses Java's as the second.
	var other *client
	if scene.beside {
		if m.java.classes == "" {
			m.logf("%s is left out: %v", scene.name, errNoJava)
			return nil
		}
		other = &m.java.clients()[0]
	}

	settings := m.options.settings
	switch {
	case scene.deploy:
		settings = m.options.deploys
	case scene.crash != nil:
		settings = scene.crash.adapt(settings)
	case scene.adapt != nil:
		settings = scene.adapt(settings)
	}

	rows := make([]Row, len(list))
	mostRuns := 0
	for i, c := range list {
		rows[i] = Row{Scenario: scene.name, Brokers: len(cluster.Addrs()), Client: c.name, Commits: commitAuto}
		mostRuns = max(mostRuns, m.options.repeats(scene.effortFor(c.name).runs))
	}

	for run := range mostRuns {
		for i := range list {
			if run >= m.options.repeats(scene.effortFor(list[i].name).runs) {
				continue
			}
			err := m.once(ctx, &rows[i], run, func() (Run, error) {
				return scene.runOnce(ctx, cluster.Addrs(), &list[i], other, settings, run)
			})
			if err != nil {
				return err
			}
		}
	}

	m.report.Rows = append(m.report.Rows, rows...)
	return nil
}

// failovers runs the failover scenario for each client and commit mode.
func (m *runner) failovers(ctx context.Context, cluster *kafkatest.Cluster) error {
	three := &trio{Cluster: cluster}
	for i := range m.clients {
		c := &m.clients[i]
		for _, how := range c.commits[:m.commitModes(c)] {
			row := Row{Scenario: failoverName, Brokers: failoverBrokers, Client: c.name, Commits: how}
			for run := range m.failoverRepeats(c) {
				if err := m.once(ctx, &row, run, func() (Run, error) { return failover(ctx, three, c, how, m.options.settings, run) }); err != nil {
					return err
				}
			}
			m.report.Rows = append(m.report.Rows, row)
		}
	}
	return nil
}

// once calls the given function and adds its result to a row of the report. It
// does nothing if an earlier run for that row failed.
func (m *runner) once(ctx context.Context, row *Row, run int, do func() (Run, error)) error {
	if row.Problem != "" {
		return nil
	}
	started := time.Now()
	r, err := do()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	what := fmt.Sprintf("%s, %s, %s commits, run %d", row.Scenario, row.Client, row.Commits, run+1)
	if err != nil {
		row.Problem = err.Error()
		m.logf("%s: %v", what, err)
		return nil
	}
	row.Runs = append(row.Runs, r)
	if r.Restart > 0 {
		m.logf("%s: first record %.0f ms after the restart", what, r.Restart)
	}
	m.logf("%s: stay %s ms, move %s ms, apart %s ms, control %s ms, worst that stays %.0f ms above it; "+
		"%.1f partition-seconds, %d rounds; "+
		"%d twice, %d lost, %d not committed (%v)", what, spread(r.Kept), spread(r.Moved), spread(r.Apart), spread(r.Control), r.Excess,
		r.Ownerless, r.Rounds, r.Repeated, r.Lost, r.Uncommitted, time.Since(started).Round(time.Second/10))
	return nil
}
