package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// localitySeeds is the number of runs over which each result is averaged.
const localitySeeds = 5

// localitySpecs are our strategies. They are cooperative, like the peers.
var localitySpecs = []string{
	"sticky?cooperative",
	"sticky?cooperative&locality",
	"sticky?cooperative&locality&racks=leader",
	"sticky?cooperative&locality&racks=leader&locality_moves=10",
}

// compareLocality returns a table of each assignor's rack locality and partition
// moves on the workload "leaders". It runs it first with one replica of each
// partition, then with a replica in every rack.
func compareLocality(ctx context.Context, java *javaLibrary) (string, error) {
	var strategies []bench.Strategy
	for _, spec := range localitySpecs {
		a, err := strategy.Parse(spec)
		if err != nil {
			return "", err
		}
		strategies = append(strategies, bench.Strategy{Spec: "`" + spec + "`", Assignor: a})
	}

	for _, peer := range []Peer{franzPeer(kgo.CooperativeStickyBalancer(), true), java.peers()[0]} {
		strategies = append(strategies, bench.Strategy{Spec: peer.String(), Assignor: peerAssignor{peer}})
	}

	var text strings.Builder
	text.WriteString("| replicas | assignor | local at the end | local on average | moves | rebalances | skew |\n")
	text.WriteString("|---|---|---|---|---|---|---|\n")
	for _, replicas := range []int{1, 3} {
		for _, candidate := range strategies {
			figures, err := measureLocality(ctx, candidate, replicas > 1, localitySeeds)
			if err != nil {
				return "", err
			}
			fmt.Fprintf(&text, "| %d | %s | %.0f | %.0f | %.0f | %.0f | %.0f |\n",
				replicas, candidate.Spec, figures.end, figures.mean, figures.moves, figures.rebalances, figures.skew)
		}
	}
	return text.String(), nil
}

// locality holds one assignor's results. The skew is the worst over all seeds,
// and the other fields are averages. The initial assignment is not counted.
type locality struct{ end, mean, moves, rebalances, skew float64 }

func measureLocality(ctx context.Context, s bench.Strategy, everyRack bool, seeds int) (locality, error) {
	leaders := slices.DeleteFunc(bench.All(), func(w bench.Workload) bool { return w.Name != "leaders" })
	suite := bench.Suite{
		Workloads: leaders, Strategies: []bench.Strategy{s},
		First: 1, Seeds: seeds, Parallel: 1, Options: bench.Options{Keep: true},
	}
	if everyRack {
		suite.Strategies[0].Assignor = replicated{s.Assignor}
	}
	var l locality
	err := suite.Run(ctx, func(r *bench.Result) error {
		steps := r.Simulation.Steps[1:]
		for i := range steps {
			l.mean += local(&steps[i]) / float64(len(steps)) / float64(seeds)
			l.moves += float64(len(steps[i].Moved)) / float64(seeds)
			l.rebalances += float64(steps[i].Rounds) / float64(seeds)
			l.skew = max(l.skew, steps[i].Metrics.Skew)
		}
		l.end += local(&steps[len(steps)-1]) / float64(seeds)
		return nil
	})
	return l, err
}

// local counts the partitions whose leader is in their owner's rack. In the
// workload, the leader is the only replica.
func local(s *simulation.Step) float64 {
	return float64(s.Metrics.Partitions - s.Metrics.Unassigned - s.Metrics.RackMisses)
}

// replicated wraps an assignor and pretends that each partition has a replica
// in every member's rack. Partition leaders are unchanged, and locality is
// still measured against their racks.
type replicated struct{ strategy.Assignor }

func (r replicated) Unwrap() strategy.Assignor { return r.Assignor }

func (r replicated) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	var racks []string
	for i := range g.Members {
		racks = append(racks, g.Members[i].Rack)
	}
	slices.Sort(racks)
	racks = slices.Compact(racks)
	g = g.Clone()
	for i := range g.Topics {
		g.Topics[i].Racks = slices.Repeat([][]string{racks}, int(g.Topics[i].Partitions))
	}
	return r.Assignor.Assign(ctx, g)
}

// peerAssignor lets a simulation run a peer.
type peerAssignor struct{ peer Peer }

func (a peerAssignor) Name() string                { return a.peer.Assignor }
func (a peerAssignor) Protocol() strategy.Protocol { return a.peer.protocol() }

func (a peerAssignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	e := examination{peer: &a.peer, limits: limits{Time: 20 * time.Second}}
	p, _, err := e.call(ctx, t.Group)
	if err != nil {
		return strategy.Assignment{}, err
	}
	return p.assignment(t, a.Protocol()), nil
}
