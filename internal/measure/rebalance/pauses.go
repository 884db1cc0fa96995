package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/stats"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// A scenario describes the changes that a group goes through in one run.
type scenario struct {
	name  string
	adapt func(*settings) // changes the usual settings; may be nil
	play  func(g *stage, run int) error
}

func (sc scenario) String() string { return sc.name }

// takeTurns runs a scenario with each client, and returns each client's runs.
// Clients take turns, so that changes in machine load affect them alike.
func (r *runner) takeTurns(ctx context.Context, brokers []string, sc scenario, list []client) ([][]result, error) {
	results := make([][]result, len(list))
	for run := range r.runs {
		for i, c := range list {
			measured, err := r.runOnce(ctx, brokers, sc, c, run)
			if err != nil {
				return nil, err
			}
			results[i] = append(results[i], measured)
		}
	}
	return results, nil
}

// runOnce runs a scenario with a new topic and group, and logs the result.
func (r *runner) runOnce(ctx context.Context, brokers []string, sc scenario, c client, run int) (result, error) {
	s := settings{partitions: usualPartitions, every: usualInterval, heartbeat: r.heartbeat}
	if sc.adapt != nil {
		sc.adapt(&s)
	}
	what := fmt.Sprintf("%s, %s, run %d", sc, c, run+1)

	g := newStage(ctx, brokers, c, s)
	defer g.close()
	err := g.open()
	if err == nil {
		err = sc.play(g, run)
	}
	if err == nil {
		err = g.finish()
	}
	if err != nil {
		return result{}, fmt.Errorf("%s: %w", what, err)
	}

	all := joinGaps(g.result.windows)
	faults := fmt.Sprintf("%d records lost, %d repeated, %d out of key order",
		g.result.lost, g.result.repeated, g.result.disordered)
	r.progress.Printf("%s: stay %s ms, move %s ms, control %s ms; %s",
		what, spread(all.kept), spread(all.moved), spread(all.control), faults)
	if r.check && c.name == ours && g.result.lost+g.result.repeated+g.result.disordered > 0 {
		return result{}, fmt.Errorf("%s: %s; want none", what, faults)
	}
	return g.result, nil
}

// spread formats a list's median and maximum.
func spread(list []float64) string {
	if len(list) == 0 {
		return none
	}
	return fmt.Sprintf("%.0f / %.0f", stats.Median(list), slices.Max(list))
}

const (
	joinName  = "join"
	leaveName = "leave"
)

var pauseScenarios = []scenario{{name: joinName, play: join}, {name: leaveName, play: leave}}

func join(g *stage, run int) error {
	if err := g.form(run, "a", "b"); err != nil {
		return err
	}
	return g.watch(func() error { return g.start("c") })
}

func leave(g *stage, run int) error {
	if err := g.form(run, "a", "b", "c"); err != nil {
		return err
	}
	return g.watch(func() error { return g.stop("c") })
}

// measurePauses measures joins and leaves in classic groups.
func (r *runner) measurePauses(ctx context.Context, cluster *kafkatest.Cluster) ([]table, error) {
	list := r.choose(assignkitClient, saramaCooperative, saramaEager, franzClient,
		r.javaClient("java/cooperative-sticky"))
	measured := map[string][]gaps{}
	for _, sc := range pauseScenarios {
		if !r.scenario.MatchString(sc.name) {
			continue
		}
		results, err := r.takeTurns(ctx, cluster.Addrs(), sc, list)
		if err != nil {
			return nil, err
		}
		for _, runs := range results {
			measured[sc.name] = append(measured[sc.name], gapsOf(runs))
		}
	}

	if r.chart != "" {
		svg := drawChart(list, measured[joinName])
		if err := os.WriteFile(r.chart, []byte(svg), 0o644); err != nil {
			return nil, err
		}
	}
	return []table{pauseTable(list, measured)}, nil
}

// pauseTable returns a row for each client, with its median pauses as multiples
// of the first client's. For each scenario, measured has each client's gaps.
func pauseTable(list []client, measured map[string][]gaps) table {
	t := table{{"client"}}
	for _, c := range list {
		t = append(t, []string{c.name})
	}
	for _, name := range []string{joinName, leaveName} {
		byClient := measured[name]
		if byClient == nil {
			continue
		}
		t[0] = append(t[0], name+": moved", name+": kept")
		for i, g := range byClient {
			t[i+1] = append(t[i+1], multiple(g.moved, byClient[0].moved), multiple(g.kept, byClient[0].kept))
		}
	}
	return t
}

func multiple(pauses, own []float64) string {
	if len(pauses) == 0 || len(own) == 0 {
		return none
	}
	return fmt.Sprintf("%.1f × (%.0f ms)", stats.Median(pauses)/stats.Median(own), stats.Median(pauses))
}

// protocolName names the scenario of the KIP-848 consumer group protocol.
const protocolName = "consumer-protocol-gaps"

// measureProtocol measures leaves and joins under KIP-848.
func (r *runner) measureProtocol(ctx context.Context, cluster *kafkatest.Cluster) ([]table, error) {
	inProcess := r.choose(assignkitClient, client{"franz-go", startFranz})
	java := r.choose(r.javaClient("java/consumer"))

	// Java runs last, because starting a JVM would delay the other groups.
	measured := map[string][]gaps{}
	for _, list := range [][]client{inProcess, java} {
		results, err := r.cycleGroups(ctx, cluster.Addrs(), list)
		if err != nil {
			return nil, err
		}
		for _, one := range results {
			var leaves, joins []gaps
			for pair := range slices.Chunk(one.windows, 2) {
				leaves = append(leaves, pair[0])
				joins = append(joins, pair[1])
			}
			measured[leaveName] = append(measured[leaveName], joinGaps(leaves))
			measured[joinName] = append(measured[joinName], joinGaps(joins))
		}
	}
	return []table{pauseTable(slices.Concat(inProcess, java), measured)}, nil
}

// cycleGroups runs one KIP-848 group for each client, side by side.
func (r *runner) cycleGroups(ctx context.Context, brokers []string, list []client) ([]result, error) {
	adapt := func(s *settings) {
		s.consumerProtocol = true
		s.heartbeat = 0
		s.quiet = time.Second
	}
	results := make([]result, len(list))
	errs := make([]error, len(list))
	var playing, running sync.WaitGroup
	playing.Add(len(list))
	for i, c := range list {
		running.Go(func() {
			played := sync.OnceFunc(playing.Done)
			defer played() // the run may fail before it plays
			play := func(g *stage, _ int) error {
				err := g.cycle(r.runs)
				played()
				playing.Wait() // computing the result would take CPU time from the other groups
				return err
			}
			results[i], errs[i] = r.runOnce(ctx, brokers, scenario{protocolName, adapt, play}, c, 0)
		})
	}
	running.Wait()
	return results, errors.Join(errs...)
}

// cycle starts three members, spread over a heartbeat interval. Then it
// repeatedly stops the oldest member and starts a new one. Each leave and each
// join has its own window.
func (s *stage) cycle(cycles int) error {
	const members = 3
	for i := range members {
		if err := errors.Join(s.start(fmt.Sprint("m", i)), s.sleep(s.settings.interval()/members)); err != nil {
			return err
		}
	}
	if err := s.settle(); err != nil {
		return err
	}

	for i := range 2 * cycles {
		move := func() error { return s.stop(s.members[0].name) }
		if i%2 == 1 {
			move = func() error { return s.start(fmt.Sprint("new", i)) }
		}
		if err := s.phase(i); err != nil {
			return err
		}
		if err := s.watch(move); err != nil {
			return err
		}
	}
	return nil
}
