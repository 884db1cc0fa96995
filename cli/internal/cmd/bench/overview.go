package bench

import (
	"fmt"
	"slices"
	"strings"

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
