package bench

import (
	"slices"
	"strconv"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/output"
)

// A sum totals all runs of one strategy.
type sum struct {
	strategy string

	runs, even, frugal int
	noBalance, noMoves int // sound runs without a verdict on their balance, and on their moves
	noVerdict          int // sound runs that lack either

	unassigned, violations, rackMisses   int // in the worst step
	voluntary, excess, rounds, disturbed int
	bound                                bool // excess is unknown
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
	s.violations = max(s.violations, v.Violations)
	s.rackMisses = max(s.rackMisses, t.RackMisses)
	s.voluntary += t.Voluntary
	s.excess += v.Excess
	s.rounds += t.Rounds
	s.disturbed += t.Disturbed
	s.bound = s.bound || !v.HasExcess()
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

// A tally is a cell of the summary.
type tally struct {
	n       int
	prefix  string
	unknown bool
	style   output.Style
}

// ofRuns counts the runs that have a merit. Some may have no verdict on it.
func (s *sum) ofRuns(n, noVerdict int) tally {
	if n == s.runs {
		return tally{n: n, style: output.Good}
	}
	return tally{n: n, unknown: noVerdict == s.runs}
}

func (s *sum) excessTally() tally {
	t := tally{n: s.excess, unknown: s.bound}
	if s.even < s.runs {
		t.prefix = unrankedMark
	}
	return t
}

func faults(n int) tally {
	if n > 0 {
		return tally{n: n, style: output.Bad}
	}
	return tally{}
}

// A sumColumn is a column of the summary, in a table or a page.
type sumColumn struct {
	title    string
	optional bool // omitted if it is 0 in every row
	of       func(sum) tally
}

// sumColumns returns the columns to show for the sums.
func sumColumns(sums []sum) []sumColumn {
	columns := []sumColumn{
		{"RUNS", false, func(s sum) tally { return tally{n: s.runs} }},
		{"MAX UNASSIGNED", true, func(s sum) tally { return faults(s.unassigned) }},
		{"MAX VIOLATIONS", true, func(s sum) tally { return faults(s.violations) }},
		{"EVEN", false, func(s sum) tally { return s.ofRuns(s.even, s.noBalance) }},
		{"NO EXCESS", false, func(s sum) tally { return s.ofRuns(s.frugal, s.noMoves) }},
		{"NO VERDICT", true, func(s sum) tally { return tally{n: s.noVerdict} }},
		{"VOLUNTARY", false, func(s sum) tally { return tally{n: s.voluntary} }},
		{"EXCESS", false, func(s sum) tally { return s.excessTally() }},
		{"ROUNDS", false, func(s sum) tally { return tally{n: s.rounds} }},
		{"DISTURBED", false, func(s sum) tally { return tally{n: s.disturbed} }},
	}
	return slices.DeleteFunc(columns, func(c sumColumn) bool {
		return c.optional && !slices.ContainsFunc(sums, func(s sum) bool { return c.of(s).n > 0 })
	})
}

// summaryNote explains the first table at once, as the legend comes screens later.
const summaryNote = "This table covers all workloads and seeds. EVEN and NO EXCESS count the runs with the best " +
	"balance and without needless moves, so more is better. In the later columns, less is better, " +
	"but a figure marked * does not rank."

// summary returns a table with each strategy's totals over all runs.
func (t *tables) summary() *output.Grid {
	sums := t.sums()
	columns := sumColumns(sums)
	g := &output.Grid{Columns: []output.Column{{Title: "STRATEGY"}}}
	for _, c := range columns {
		g.Columns = append(g.Columns, output.Column{Title: c.title, Right: true})
	}
	for _, s := range sums {
		cells := []output.Cell{{Text: output.Clean(s.strategy)}}
		for _, c := range columns {
			cells = append(cells, c.of(s).cell())
		}
		g.Row(cells...)
	}
	return g
}

func (t tally) cell() output.Cell {
	if t.unknown {
		return output.Cell{Text: "-", Style: output.Faint}
	}
	return output.Cell{Text: t.prefix + strconv.Itoa(t.n), Style: t.style}
}
