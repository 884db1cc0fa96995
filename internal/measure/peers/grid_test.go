package main

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/bench"
)

// Smaller groups must come first, so that larger groups can be skipped after a
// timeout.
func TestGridCasesAscend(t *testing.T) {
	list := gridCases()
	pairs := 0
	for i, c := range list {
		for k, other := range list {
			if c.smaller(other) {
				pairs++
				if k < i {
					t.Errorf("%s comes after %s, want it before", c, other)
				}
			}
		}
	}
	if pairs == 0 {
		t.Error("no case is smaller than another, want some")
	}
}

func TestSmaller(t *testing.T) {
	c := Case{bench.Shape{Topics: 10, Partitions: 100, Members: 20, Subscriptions: bench.Equal}, "join"}
	change := func(f func(c *Case)) Case {
		other := c
		f(&other)
		return other
	}
	for _, x := range []struct {
		other Case
		want  bool
	}{
		{c, false},
		{change(func(c *Case) { c.Shape.Members = 200 }), true},
		{change(func(c *Case) { c.Shape.Topics, c.Shape.Partitions = 100, 10 }), true},
		{change(func(c *Case) { c.Shape.Topics, c.Shape.Partitions = 100, 9 }), false},
		{change(func(c *Case) { c.Shape.Members, c.Phase = 200, "leave" }), false},
		{change(func(c *Case) { c.Shape.Members, c.Shape.Skewed = 200, true }), false},
		{change(func(c *Case) { c.Shape.Members, c.Shape.Subscriptions = 200, bench.Nested }), false},
	} {
		if got := c.smaller(x.other); got != x.want {
			t.Errorf("smaller than %s: %v, want %v", x.other, got, x.want)
		}
	}
}

const us = time.Microsecond

// fakeGrid returns a grid of our assignor, which takes 1 ms, and franz-go's,
// which has the given result. The string logs each run by its library's initial.
func fakeGrid(peer Result) (*grid, *string) {
	runs := new(string)
	g := &grid{peers: []Peer{{Library: ours}, {Library: "franz-go"}}}
	g.run = func(p *Peer, _ Case, _ limits) (Result, error) {
		*runs += p.Library[:1]
		if p.Library == ours {
			return Result{Status: Valid, Fastest: 1000 * us}, nil
		}
		return peer, nil
	}
	return g, runs
}

// Each peer runs on a small group and then on a larger one.
func TestGridSummary(t *testing.T) {
	valid := func(took time.Duration, q Quality) Result {
		return Result{Status: Valid, Fastest: took, Best: q, Worst: q}
	}
	larger := tiny
	larger.Shape.Members *= 2
	for name, c := range map[string]struct {
		peer      Result
		runs, row string
	}{
		"slower": {valid(20_000*us, Quality{}), "afaf", "| 0 | 0 | 0 | 20.0 × | 20.0 × |"},
		"faster": {valid(400*us, Quality{}), "afaf", "| 0 | 0 | 0 | 0.40 × | 0.40 × |"},
		"close":  {valid(1900*us, Quality{}), strings.Repeat("af", 2+2*closeRounds), "| 0 | 0 | 0 | 1.9 × | 1.9 × |"},
		"better": {valid(2000*us, Quality{Regret: -1}), "afaf", "| 0 | 2 | 0 | 2.0 × | 2.0 × |"},
		"worse":  {valid(2000*us, Quality{Voluntary: 1}), "afaf", "| 0 | 0 | 2 | 2.0 × | 2.0 × |"},
		"late":   {Result{Status: Late}, "affa", "| 2 | 0 | 0 | – | – |"},
		"failed": {Result{Status: Failed}, "afaf", "| 0 | 0 | 0 | – | – |"},
	} {
		g, runs := fakeGrid(c.peer)
		if err := errors.Join(g.measure(tiny), g.measure(larger)); err != nil {
			t.Fatal(err)
		}
		if got, want := g.summary(1), "| franz-go | 2 "+c.row+"\n"; got != want || *runs != c.runs {
			t.Errorf("%s: %q after the runs %s, want %q after %s", name, got, *runs, want, c.runs)
		}
	}
}

func TestRepeatKeepsTheFastestCall(t *testing.T) {
	g, _ := fakeGrid(Result{Status: Valid, Fastest: 950 * us})
	row := gridRow{tiny, []Result{{Status: Valid, Fastest: 900 * us}, {Status: Valid, Fastest: 1500 * us}}}
	err := g.repeatIfClose(row)
	if err != nil || row.results[0].Fastest != 900*us || row.results[1].Fastest != 950*us {
		t.Errorf("%+v, %v; want 900 and 950 µs", row.results, err)
	}
}

func TestOurFailureEndsTheGrid(t *testing.T) {
	g, _ := fakeGrid(Result{Status: Failed})
	slices.Reverse(g.peers)
	if err := g.measure(tiny); err == nil {
		t.Error("the first peer failed without an error, want one")
	}
}

func TestCompareTimes(t *testing.T) {
	table, err := compareTimes(t.Context(), []Case{tiny}, []Peer{ourPeers()[1], franzPeers()[0]})
	if want := "\n| franz-go | 1 | 0 | 0 | 0 | "; err != nil || !strings.Contains(table, want) {
		t.Errorf("error %v, want %q in:\n%s", err, want, table)
	}
}

// Fast peers are called until their time is reliable. Slow ones are called
// twice, which shows whether their assignments vary.
func TestEnough(t *testing.T) {
	const ms = time.Millisecond
	l := limits{Time: 2000 * ms, Calls: 5, Least: 30 * ms, Most: 200 * ms}
	for _, x := range []struct {
		calls      int
		spent, ago time.Duration
		want       bool
	}{
		{0, 0, 5000 * ms, false},
		{1, 900 * ms, 900 * ms, false},
		{1, 1000 * ms, 1000 * ms, true},
		{2, 200 * ms, 200 * ms, true},
		{4, 100 * ms, 150 * ms, false},
		{5, 30 * ms, 40 * ms, true},
		{50, 10 * ms, 119 * ms, false},
		{50, 10 * ms, 120 * ms, true},
	} {
		e := examination{limits: l, calls: x.calls, spent: x.spent}
		if got := e.enough(x.ago); got != x.want {
			t.Errorf("%d calls that took %v of %v are enough: %v, want %v", x.calls, x.spent, x.ago, got, x.want)
		}
	}
}
