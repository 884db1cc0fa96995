package bench

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/words"
)

// appendOverview writes the default table, whose titles need no legend. It has
// the figures that the verdict quotes.
func (t *tables) appendOverview(dst []byte, term output.Terminal) []byte {
	sums := t.sums()
	anyUnassigned := slices.ContainsFunc(sums, func(s sum) bool { return s.unassigned > 0 })
	anyRackMisses := slices.ContainsFunc(sums, func(s sum) bool { return s.rackMisses > 0 })

	grid := &output.Grid{Columns: []output.Column{{Title: "STRATEGY"}}}
	column := func(above, title string) {
		grid.Columns = append(grid.Columns, output.Column{Above: above, Title: title, Right: true})
	}
	if anyUnassigned {
		column("MOST", "UNASSIGNED")
	}
	column("RUNS THAT", "STAYED BALANCED")
	column("WORST", "SKEW")
	column("MOVES FROM", "LIVE MEMBERS")
	column("", "REBALANCES")
	if anyRackMisses {
		column("MOST READ", "ACROSS RACKS")
	}

	standings := t.standings()
	for _, s := range sums {
		ranked := standings[slices.IndexFunc(standings, func(r standing) bool { return r.strategy == s.strategy })]
		row := []output.Cell{{Text: output.Clean(s.strategy)}}
		if anyUnassigned {
			row = append(row, output.Faults(s.unassigned))
		}
		row = append(row, s.balancedRuns(), output.Figure(ranked.skew))
		row = append(row, output.Figure(ranked.moves), output.Figure(ranked.rounds))
		if anyRackMisses {
			row = append(row, output.Figure(s.rackMisses))
		}
		grid.Row(row...)
	}

	grid.Caption = t.coverage()
	grid.Notes = rangeNotes(t.suite)
	return grid.Append(dst, term)
}

// balancedRuns counts the runs that had the best balance in every step.
func (s *sum) balancedRuns() output.Cell {
	switch {
	case s.noBalance == s.runs:
		return output.Cell{Text: "not known", Style: output.Faint}
	case s.even == s.runs:
		return output.Cell{Text: fmt.Sprintf("%d of %d", s.even, s.runs), Style: output.Good}
	case s.noBalance > 0:
		return output.Cell{Text: fmt.Sprintf("at least %d of %d", s.even, s.runs)}
	}
	return output.Cell{Text: fmt.Sprintf("%d of %d", s.even, s.runs)}
}

// coverage says which runs the overview sums up.
func (t *tables) coverage() string {
	const mostNamed = 6

	workloads, seeds := t.suite.Workloads, words.Count(max(t.suite.Seeds, 1), "seed")
	if len(workloads) == 1 {
		text := output.Clean(workloads[0].Name) + ": " + t.summaryOf(&workloads[0])
		if t.suite.Seeds > 1 {
			text += "; medians of " + seeds
		}
		return text
	}

	var kinds []string
	for _, w := range workloads {
		kinds = append(kinds, output.Clean(w.Name))
	}
	text := "totals of " + words.Count(len(workloads), "workload")
	if len(kinds) <= mostNamed {
		text += " (" + strings.Join(kinds, ", ") + ")"
	}
	return text + " with " + seeds + "; -o wide shows each"
}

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
