package replay

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/report/measure"
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/simulation"
)

// titles lists the columns that the table of steps always shows.
var titles = []string{"SKEW", "REGRET", "VOLUNTARY", "EXCESS", "FORCED", "ROUNDS"}

// sums holds the total cost of all steps after the first, in JSON form.
type sums struct {
	Moved int `json:"moved"`
	report.Totals
	Excess    int     `json:"excess"`
	Bound     bool    `json:"bound,omitempty"` // true if partition weights make the minimum number of moves unknown
	WorstSkew float64 `json:"worst_skew"`
	MeanSkew  float64 `json:"mean_skew"`
	Skew      float64 `json:"skew"` // skew in the last step in which the group had members

	WorstUnassigned int `json:"worst_unassigned,omitempty"` // includes withheld partitions

	moves verdict.Verdict // on the steps after the first
	whole verdict.Verdict // on all steps
}

// sum adds up the costs of a result's steps. Only the skew figures and the
// unassigned partitions include the first step.
func sum(r *simulation.Result) sums {
	s := sums{Totals: report.Sum(r.Steps[1:])}
	s.Moved = s.Moves()
	s.moves = judge.OfSteps(r.Steps[1:])
	s.whole = judge.OfSteps(r.Steps)
	s.WorstUnassigned = judge.Sum(r.Steps).Unassigned
	inhabited := 0
	for i := range r.Steps {
		m := &r.Steps[i].Metrics
		s.Bound = s.Bound || m.Bound
		if i > 0 {
			s.Excess += m.Excess
		}
		if m.Members == 0 {
			continue
		}
		inhabited++
		s.WorstSkew = max(s.WorstSkew, m.Skew)
		s.MeanSkew += m.Skew
		s.Skew = m.Skew
	}
	s.MeanSkew /= float64(max(1, inhabited))
	return s
}

// A sumColumn is a column of the table of sums.
type sumColumn struct {
	title, help string
	of          func(*sums) float64
	compared    bool // also show the difference from the recorded result
	exact       bool // the value is known only if the strategy's optimum is
}

const unassigned = "MAX UNASSIGNED"

var sumColumns = []sumColumn{
	{unassigned, "most partitions without an owner in any step; omitted if 0",
		func(s *sums) float64 { return float64(s.whole.Unassigned) }, false, false},
	{"MOVED", "partitions moved", func(s *sums) float64 { return float64(s.Moved) }, true, false},
	{"VOLUNTARY", measure.VoluntaryHelp, func(s *sums) float64 { return float64(s.Voluntary) }, false, false},
	{"EXCESS", measure.ExcessHelp, func(s *sums) float64 { return float64(s.moves.Excess) }, false, true},
	{"FORCED", measure.ForcedHelp, func(s *sums) float64 { return float64(s.Forced) }, false, false},
	{"PLACED", measure.PlacedHelp, func(s *sums) float64 { return float64(s.Placed) }, false, false},
	{"REBALANCES", measure.RoundsHelp, func(s *sums) float64 { return float64(s.Rounds) }, true, false},
	{"WORST SKEW", "highest skew after any step", func(s *sums) float64 { return s.WorstSkew }, false, false},
	{"MEAN SKEW", "mean skew over all steps", func(s *sums) float64 { return s.MeanSkew }, false, false},
}

// columns returns the help text for the columns.
func columns() string {
	var b strings.Builder
	b.WriteString("The totals cover all steps after the start:\n\n")
	for _, c := range sumColumns {
		const width = 10
		title := c.title
		if len(title) > width {
			fmt.Fprintf(&b, "  %s\n", title)
			title = ""
		}
		fmt.Fprintf(&b, "  %-*s  %s\n", width, title, c.help)
	}
	b.WriteString("\nFor the columns of each step, see 'assignctl help simulate'.\n")
	return b.String()
}

// plainTitles lists the totals that need no legend.
var plainTitles = []string{unassigned, "MOVED", "REBALANCES", "WORST SKEW", "MEAN SKEW"}

func totalsTitle(r *replayed) string {
	if r.loaded.Recorded == nil {
		return "totals over all changes:"
	}
	return `totals over all changes (and the difference from "recorded"):`
}

// sumTable returns the table of totals, with a row for each strategy.
func sumTable(r *replayed, wide bool) *output.Grid {
	g := &output.Grid{Columns: []output.Column{{Title: "STRATEGY"}}, Legend: output.Legend{}}
	leavesAny := func(r *simulation.Result) bool { return sum(r).whole.Unassigned > 0 }
	anyUnassigned := slices.ContainsFunc(r.results, leavesAny)
	shown := slices.DeleteFunc(slices.Clone(sumColumns), func(c sumColumn) bool {
		return c.title == unassigned && !anyUnassigned || !wide && !slices.Contains(plainTitles, c.title)
	})
	for _, c := range shown {
		if wide && !slices.Contains(titles, c.title) { // the step table's legend explains the other columns
			g.Legend[c.title] = c.help
		}
		g.Columns = append(g.Columns, output.Column{Title: c.title, Right: true})
	}
	var recorded *sums
	for _, result := range r.results {
		s := sum(result)
		row := []output.Cell{{Text: output.Clean(result.Strategy)}}
		for _, c := range shown {
			row = append(row, c.cell(&s, recorded))
		}
		g.Row(row...)
		if result == r.loaded.Recorded {
			recorded = &s
		}
	}
	return g
}

// cell formats a value, such as "6". A difference from the trace's recorded
// result follows in parentheses, as in "4 (-2)".
func (c *sumColumn) cell(s, recorded *sums) output.Cell {
	if c.exact && !s.moves.HasExcess() {
		return output.Unknown()
	}
	cell := output.Cell{Text: output.Number(c.of(s))}
	if c.title == unassigned && s.whole.Unassigned > 0 {
		cell.Style = output.Bad
	}
	if recorded == nil || !c.compared {
		return cell
	}
	more := int(c.of(s)) - int(c.of(recorded))
	switch {
	case more > 0:
		cell.Style = output.Bad
	case more < 0 && s.whole.Sound():
		cell.Style = output.Good
	case more == 0:
		return output.Cell{Text: cell.Text + " (=)"}
	}
	cell.Text += fmt.Sprintf(" (%+d)", more)
	return cell
}
