package main

import (
	"context"
	"fmt"
	"log"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

var gridLimits = limits{
	Time: 2 * time.Second, Calls: 5, Least: 30 * time.Millisecond, Most: 200 * time.Millisecond,
	Warm: 20 * time.Millisecond, // warmUp has already warmed the JVM
}

// A grid holds the results of some peers on the cases so far. The first peer is
// ours.
type grid struct {
	peers []Peer
	rows  []gridRow
	run   func(p *Peer, c Case, l limits) (Result, error)
}

// A gridRow holds each peer's result for one case.
type gridRow struct {
	Case
	results []Result
}

// compareTimes returns a table that compares the first peer, which is ours,
// with each other one.
func compareTimes(ctx context.Context, cases []Case, peers []Peer) (string, error) {
	g := &grid{peers: peers, run: func(p *Peer, c Case, l limits) (Result, error) { return runPeer(ctx, p, c, l) }}
	if err := g.warmUp(cases); err != nil {
		return "", err
	}
	for _, c := range cases {
		if err := g.measure(c); err != nil {
			return "", fmt.Errorf("%s: %w", c, err)
		}
	}

	var table strings.Builder
	table.WriteString("| peer | groups | timed out or skipped | better result | worse result | median time | " +
		"lowest time |\n|---|---|---|---|---|---|---|\n")
	for i := 1; i < len(peers); i++ {
		table.WriteString(g.summary(i))
	}
	return table.String(), nil
}

// warmUp runs each Java assignor for a second on one group per kind of
// subscription, so that JIT compilation is not timed. A restarted JVM is not
// warmed up again.
func (g *grid) warmUp(cases []Case) error {
	l := limits{Time: gridLimits.Time, Calls: 1, Warm: time.Second}
	seen := map[bench.Subscriptions]bool{}
	for _, c := range cases {
		if seen[c.Shape.Subscriptions] {
			continue
		}
		seen[c.Shape.Subscriptions] = true
		for _, p := range g.peers {
			if !p.Outside {
				continue
			}
			if _, err := g.run(&p, c, l); err != nil {
				return err
			}
		}
	}
	return nil
}

// headline reports whether the peer is part of the main comparison, and so is
// timed with more calls. Sarama is far slower than the others.
func (p *Peer) headline() bool { return p.Library != "sarama" }

// measure runs the peers on one case, and adds its row. It skips a peer that
// timed out on a smaller group.
func (g *grid) measure(c Case) error {
	row := gridRow{Case: c}
	for i, p := range g.peers {
		timedOut := func(r gridRow) bool { return r.smaller(c) && r.results[i].Status == Late }
		if slices.ContainsFunc(g.rows, timedOut) {
			row.results = append(row.results, Result{Status: Skipped})
			continue
		}

		l := gridLimits
		if !p.headline() {
			l.Least /= 6
		}
		result, err := g.run(&p, c, l)
		// Retry once, because after a timeout this peer is skipped on all
		// larger groups.
		if err == nil && p.headline() && result.Status == Late {
			result, err = g.run(&p, c, l)
		}
		if err != nil {
			return err
		}
		if result.Status == Failed {
			log.Printf("%s: %s failed: %s", c, p, result.Detail)
		}
		row.results = append(row.results, result)
	}

	if status := row.results[0].Status; status != Valid {
		return fmt.Errorf("the result of %s is %s, want %s", g.peers[0], status, Valid)
	}
	g.rows = append(g.rows, row)
	return g.repeatIfClose(row)
}

// Two run times count as close if they differ by less than a factor of
// closeTimes. If a headline peer is close to ours, they take turns to run
// closeRounds more times.
const closeTimes, closeRounds = 2, 3

// repeatIfClose measures assignors with similar times again and keeps their
// fastest calls, so that a brief slowdown of the machine cannot decide the
// ranking.
func (g *grid) repeatIfClose(row gridRow) error {
	our := row.results[0].Fastest
	var near []int
	for i, r := range row.results {
		if g.peers[i].headline() && r.Status == Valid && max(r.Fastest, our) < closeTimes*min(r.Fastest, our) {
			near = append(near, i)
		}
	}
	if len(near) < 2 { // near includes our own assignor
		return nil
	}

	for _, i := range slices.Repeat(near, closeRounds) {
		again, err := g.run(&g.peers[i], row.Case, gridLimits)
		if err != nil {
			return err
		}
		if again.Status == Valid {
			row.results[i].Fastest = min(row.results[i].Fastest, again.Fastest)
		}
	}
	return nil
}

// summary returns the table's row that compares one peer with ours over all
// groups. A group that timed out or was skipped has no time, because the limit
// is wall time, and says nothing about CPU time.
func (g *grid) summary(i int) string {
	var late, better, worse int
	var ratios []float64
	for _, row := range g.rows {
		our, peer := row.results[0], row.results[i]
		switch peer.Status {
		case Valid:
			ratios = append(ratios, float64(peer.Fastest)/float64(our.Fastest))
			if peer.Best.compare(our.Worst) < 0 {
				better++
			}
			if peer.Worst.compare(our.Best) > 0 {
				worse++
			}
		case Late, Skipped:
			late++
		}
	}

	median, lowest := "–", "–"
	if len(ratios) > 0 {
		slices.Sort(ratios)
		median, lowest = multiple(ratios[len(ratios)/2]), multiple(ratios[0])
	}
	return fmt.Sprintf("| %s | %d | %d | %d | %d | %s | %s |\n",
		g.peers[i].Library, len(g.rows), late, better, worse, median, lowest)
}

// multiple formats a ratio, with fewer decimals the larger it is.
func multiple(x float64) string {
	switch {
	case x < 1:
		return fmt.Sprintf("%.2f ×", x)
	case x < 100:
		return fmt.Sprintf("%.1f ×", x)
	}
	return fmt.Sprintf("%.0f ×", x)
}

// A Case is a group just after one kind of change, such as a member's join.
// That change is called the phase. All compared assignors get the same group.
// Except in the phases "fresh" and "arbitrary", the group's previous assignment
// comes from our sticky assignor.
type Case struct {
	Shape bench.Shape
	Phase string
}

// String names the case, as in equal/topics=100/partitions=10000/members=100/step=join.
func (c Case) String() string { return c.Shape.String() + "/step=" + c.Phase }

// Group builds the group. The result is the same in every process.
func (c Case) Group(ctx context.Context) (*strategy.Group, error) {
	return c.Shape.Group(ctx, c.Phase, sticky.Assignor{})
}

// gridCases returns a join in each group of [bench.Grid]. Among groups that
// differ only in size, smaller groups come first. [grid.measure] relies on that
// order.
func gridCases() []Case {
	var list []Case
	for _, s := range bench.Grid() {
		list = append(list, Case{s, "join"})
	}
	return list
}

// smaller reports whether c differs from other only in size, and has no more
// topics, partitions or members.
func (c Case) smaller(other Case) bool {
	a, b := c.Shape, other.Shape
	fits := a.Topics <= b.Topics && a.Topics*a.Partitions <= b.Topics*b.Partitions && a.Members <= b.Members
	a.Topics = b.Topics
	a.Partitions = b.Partitions
	a.Members = b.Members
	return fits && c != other && a == b && c.Phase == other.Phase
}

// quickCases returns the small groups that the -quick flag selects.
func quickCases() []Case {
	return slices.Concat(
		each(bench.Shape{Topics: 20, Partitions: 10, Members: 15, Subscriptions: bench.Equal}, "fresh", "join"),
		each(bench.Shape{Topics: 12, Partitions: 10, Members: 10, Subscriptions: bench.Half}, "join", "arbitrary"),
		each(bench.Shape{Topics: 12, Partitions: 8, Members: 8, Subscriptions: bench.Nested}, "fresh"))
}

func each(s bench.Shape, phases ...string) []Case {
	list := make([]Case, len(phases))
	for i, phase := range phases {
		list[i] = Case{s, phase}
	}
	return list
}
