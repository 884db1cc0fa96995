package main

import (
	"context"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// An application describes what a member's program does besides reading
// records. The zero value is a stateless program that handles records one at a
// time and shuts down by calling Close.
type application struct {
	stateful bool
	warmUp   time.Duration // time to load state; partitions load concurrently
	work     func()        // simulated work per record; if set, workerCount workers run it
	signals  bool          // shut down by cancelling a context
}

// applicationScenarios compare assignkit with franz-go in programs that load
// state, have slow handlers, end on a signal, or run on an overloaded machine.
var applicationScenarios = []scenario{
	{name: "crowd", adapt: crowdSettings, play: crowd},
	{name: "warm-30s", play: warm},
	{name: "signal", play: signalled},
	{name: "workers", adapt: backlogSettings(0), play: playWorkers},
	{name: "workers-zipf", adapt: backlogSettings(1), play: playWorkers},
}

func (r *runner) measureApplications(ctx context.Context, cluster *kafkatest.Cluster) ([]table, error) {
	t := table{{"scenario", "figure", ours, "franz-go"}}
	for _, sc := range applicationScenarios {
		if !r.scenario.MatchString(sc.name) {
			continue
		}
		results, err := r.takeTurns(ctx, cluster.Addrs(), sc, []client{assignkitClient, franzClient})
		if err != nil {
			return nil, err
		}
		t = append(t, applicationRows(sc.name, results[0], results[1])...)
	}
	return []table{t}, nil
}

// applicationRows returns the median pause of moved partitions. With workers,
// it adds the throughput and the number of repeated records.
func applicationRows(scenario string, own, peer []result) (rows table) {
	add := func(figure string, cell func([]result) string) {
		rows = append(rows, []string{scenario, figure, cell(own), cell(peer)})
	}
	add("pause, moved", func(runs []result) string { return multiple(gapsOf(runs).moved, gapsOf(own).moved) })
	if own[0].rate == 0 {
		return rows
	}
	add("share of the bound", func(runs []result) string {
		share := median(runs, func(r result) float64 { return r.rate / r.bound })
		return fmt.Sprintf("%.2f (%.0f records/s)", share, median(runs, func(r result) float64 { return r.rate }))
	})
	add("repeated records", func(runs []result) string {
		return fmt.Sprintf("%.0f", median(runs, func(r result) float64 { return float64(r.repeated) }))
	})
	return rows
}

// warm adds a member that needs 30 s to load a partition's state.
func warm(g *stage, run int) error {
	g.app.stateful = true // the first members load state without delay, to shorten the run
	if err := g.form(run, "a", "b"); err != nil {
		return err
	}
	g.app.warmUp = 30 * time.Second
	return g.watch(func() error { return g.start("c") })
}

func signalled(g *stage, run int) error {
	g.app.signals = true
	return leave(g, run)
}
