package bench

import (
	"slices"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/output"
)

// A sum totals all runs of one strategy.
type sum struct {
	strategy string

	runs, even, frugal int
	noBalance, noMoves int // sound runs without a verdict on their balance, and on their moves
	noVerdict          int // sound runs that lack either

	unassigned, intended, violations, rackMisses int // in the worst step
	split                                        int // units, likewise
	voluntary, excess, rounds, disturbed         int
	bound                                        bool // excess is unknown
}

func (s *sum) add(t *bench.Total) {
	v := verdictOf(t)
	noBalance := v.Sound() && !v.Known
	noMoves := v.Sound() && !v.Frugal() && !v.Wasteful()
	s.runs++
	s.even += oneIf(v.Even())
	s.frugal += oneIf(v.Frugal())
	s.noBalance += oneIf(noBalance)
	s.noMoves += oneIf(noMoves)
	s.noVerdict += oneIf(noBalance || noMoves)
	s.unassigned = max(s.unassigned, v.Unassigned)
	s.intended = max(s.intended, t.Intended)
	s.violations = max(s.violations, v.Violations)
	s.split = max(s.split, v.Split)
	s.rackMisses = max(s.rackMisses, t.RackMisses)
	s.voluntary += t.Voluntary
	s.excess += v.Excess
	s.rounds += t.Rounds
	s.disturbed += t.Disturbed
	s.bound = s.bound || !v.HasExcess()
}

// sum totals the runs of one workload.
func (r *row) sum() (s sum) {
	for i := range r.totals {
		s.add(&r.totals[i])
	}
	return s
}

func oneIf(is bool) int {
	if is {
		return 1
	}
	return 0
}

func (t *tables) sums() []sum {
	var list []sum
	for _, s := range t.suite.Strategies {
		all := sum{strategy: t.labels.Of(s.Spec)}
		for _, r := range t.rows {
			if r.strategy != all.strategy {
				continue
			}
			for i := range r.totals {
				all.add(&r.totals[i])
			}
		}
		if all.runs > 0 { // an interrupt may leave a strategy without runs
			list = append(list, all)
		}
	}
	return list
}

// ofRuns counts the runs that have a merit. Some may have no verdict on it.
func (s *sum) ofRuns(n, noVerdict int) output.Cell {
	switch s.runs {
	case n:
		return output.Figure(n).In(output.Good)
	case noVerdict:
		return output.Unknown()
	}
	return output.Figure(n)
}

func (s *sum) excessCell() output.Cell {
	if s.bound {
		return output.Unknown()
	}
	c := output.Figure(s.excess)
	if s.even < s.runs {
		c.Text = unrankedMark + c.Text
	}
	return c
}

// sumColumns lists the columns of the summary.
var sumColumns = []struct {
	title    string
	optional bool // omitted if it is 0 in every row
	cell     func(sum) output.Cell
}{
	{"RUNS", false, func(s sum) output.Cell { return output.Figure(s.runs) }},
	{"MAX UNASSIGNED", true, func(s sum) output.Cell { return output.Faults(s.unassigned) }},
	{"MAX VIOLATIONS", true, func(s sum) output.Cell { return output.Faults(s.violations) }},
	{"EVEN", false, func(s sum) output.Cell { return s.ofRuns(s.even, s.noBalance) }},
	{"NO EXCESS", false, func(s sum) output.Cell { return s.ofRuns(s.frugal, s.noMoves) }},
	{"NO VERDICT", true, func(s sum) output.Cell { return output.Figure(s.noVerdict) }},
	{"VOLUNTARY", false, func(s sum) output.Cell { return output.Figure(s.voluntary) }},
	{"EXCESS", false, func(s sum) output.Cell { return s.excessCell() }},
	{"ROUNDS", false, func(s sum) output.Cell { return output.Figure(s.rounds) }},
	{"DISTURBED", false, func(s sum) output.Cell { return output.Figure(s.disturbed) }},
}

// summaryNote explains the first table at once, as the legend comes screens later.
const summaryNote = "This table covers all workloads and seeds. EVEN and NO EXCESS count the runs with the best " +
	"balance and without needless moves, so more is better. In the later columns, less is better, " +
	"but a figure marked * does not rank."

// summary returns a table with each strategy's totals over all runs.
func (t *tables) summary() *output.Grid {
	sums := t.sums()
	g := &output.Grid{Columns: []output.Column{{Title: "STRATEGY"}}}
	for _, s := range sums {
		g.Row(output.Cell{Text: output.Clean(s.strategy)})
	}

	for _, c := range sumColumns {
		if !c.optional || slices.ContainsFunc(sums, func(s sum) bool { return c.cell(s).Value > 0 }) {
			g.AddFigures(c.title, "", func(i int) output.Cell { return c.cell(sums[i]) })
		}
	}
	return g
}
