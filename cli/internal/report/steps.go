package report

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/measure"
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
)

// A StepTable has a row for each step and strategy.
type StepTable struct {
	Results []*simulation.Result
	Names   *output.Names
	Titles  []string // columns to show; nil for the defaults
	Wide    bool     // also show other columns that have a nonzero value
	Full    bool     // never omit steps
	Lag     bool     // also show the highest and lowest member lag

	shown []int // indexes of the steps to show
}

// Append writes the table and its legend.
func (t *StepTable) Append(dst []byte, term output.Terminal) []byte {
	t.shown = selectSteps(len(t.Results[0].Steps), len(t.Results), t.Full)
	columns := shownMeasures(t.Results, t.Titles, t.Wide)
	if t.Lag {
		at := slices.IndexFunc(columns, func(c measure.Column) bool { return c.About != measure.Evenness })
		columns = slices.Insert(columns, at, lagMeasures(t.Results[0].Steps[0].Group)...)
	}

	// The table may be split, but has one legend.
	legend := output.Legend{}
	for _, c := range columns {
		legend[c.Title] = c.Help
	}
	dst = legend.Append(t.appendRows(dst, columns, term), term, t.grid(columns, true))
	for _, note := range notes(t.Results) {
		dst = term.Line(dst, output.Faint, note)
	}
	return dst
}

// notes explains the figures of the results that a table omits or qualifies.
func notes(results []*simulation.Result) []string {
	var verdicts []verdict.Verdict
	for _, r := range results {
		for i := range r.Steps {
			verdicts = append(verdicts, judge.OfStep(&r.Steps[i]))
		}
	}
	return judge.Notes(verdicts)
}

// appendRows writes the table. If the table is too wide, each step becomes a
// heading above its rows. If it is still too wide, it is split into separate
// tables for balance, moves and violations.
func (t *StepTable) appendRows(dst []byte, columns []measure.Column, term output.Terminal) []byte {
	for _, headings := range []bool{false, true} {
		g := t.grid(columns, headings)
		if term.Width == 0 || g.Width() <= term.Width {
			return g.Append(dst, term)
		}
	}
	for from := 0; from < len(columns); {
		to := from + 1
		for to < len(columns) && columns[to].About == columns[from].About {
			to++
		}
		if from > 0 {
			dst = append(dst, '\n')
		}
		dst = t.grid(columns[from:to], true).Append(dst, term)
		from = to
	}
	return dst
}

// skipped is the placeholder in a list of step indexes for steps that are not
// shown.
const skipped = -1

// selectSteps returns the steps to show. For a long simulation, it returns only
// the first and last few.
func selectSteps(steps, strategies int, full bool) []int {
	all := Indexes(steps)
	if full || steps*strategies <= MaxRows {
		return all
	}
	ends := max(3, MaxRows/(4*strategies))
	if 2*ends+1 >= steps {
		return all
	}
	return append(append(append([]int(nil), all[:ends]...), skipped), all[steps-ends:]...)
}

// grid builds the table. If the parameter above is true, each step's
// description is a heading over its rows. If it is false, the description fills
// the first columns.
func (t *StepTable) grid(columns []measure.Column, above bool) *output.Grid {
	table := &output.Grid{}
	if !above {
		table.Columns = []output.Column{{Title: "STEP"}, {Title: "MEMBERS", Right: true},
			{Title: "PARTITIONS", Right: true}}
	}
	if above || len(t.Results) > 1 {
		table.Columns = append(table.Columns, output.Column{Title: "STRATEGY"})
	}
	for _, m := range columns {
		table.Columns = append(table.Columns, output.Column{Title: m.Title, Right: true})
	}

	detail := simulation.Figures
	if t.Lag {
		detail = simulation.Owners
	}
	for _, step := range t.shown {
		if step == skipped {
			table.Heading(fmt.Sprintf("... %d more steps; --full shows them", len(t.Results[0].Steps)-len(t.shown)+1))
			continue
		}

		// All strategies have the same members and topics in a step, so the
		// first describes it.
		if above {
			first := &t.Results[0].Steps[step]
			table.Heading(fmt.Sprintf("%s: %s, %s%s", EventText(t.Results, step, t.Names),
				words.Count(first.Metrics.Members, "member"), words.Count(Partitions(first), "partition"),
				unread(first)))
		}

		for k := range t.Results {
			row := t.intro(step, k, above)
			expanded := measured(t.Results[k].Step(step, detail))
			for _, m := range columns {
				row = append(row, m.Cell(expanded))
			}
			table.Row(row...)
		}
	}
	return table
}

// intro returns the leading cells for step i and strategy k.
func (t *StepTable) intro(i, k int, above bool) []output.Cell {
	strategy := output.Cell{Text: output.Clean(t.Results[k].Strategy)}
	if above {
		strategy.Text = "  " + strategy.Text
		return []output.Cell{strategy}
	}
	row := make([]output.Cell, 3)
	if k == 0 {
		s := &t.Results[0].Steps[i]
		row = []output.Cell{{Text: EventText(t.Results, i, t.Names)}, {Text: strconv.Itoa(s.Metrics.Members)},
			{Text: strconv.Itoa(Partitions(s)) + unread(s)}}
	}
	if len(t.Results) > 1 {
		row = append(row, strategy)
	}
	return row
}

// unread describes the partitions of topics without subscribers. It returns ""
// if there are no such partitions or the group is empty.
func unread(s *simulation.Step) string {
	n := Partitions(s) - s.Metrics.Partitions
	if n == 0 || s.Metrics.Members == 0 {
		return ""
	}
	return fmt.Sprintf(" (%d without subscribers)", n)
}

// measured returns a step with the verdict on it.
func measured(s *simulation.Step) measure.Step { return measure.Step{Step: s, Own: judge.OfStep(s)} }

// shownMeasures returns the columns named in titles, or the default columns if
// titles is nil. It adds OWN SKEW if that differs from SKEW, and UNASSIGNED,
// VIOLATIONS and SPLIT if they are not 0. For wide output, it adds every column
// that has a nonzero value.
func shownMeasures(results []*simulation.Result, titles []string, wide bool) []measure.Column {
	columns := slices.DeleteFunc(measure.In(measure.Always|measure.Wide), func(c measure.Column) bool {
		shown := c.Shown&measure.Always != 0
		if titles != nil {
			shown = slices.Contains(titles, c.Title)
		}
		switch c.Title {
		case "OWN SKEW":
			return !slices.ContainsFunc(results, hasOwnSkew)
		case "UNASSIGNED", "VIOLATIONS", "SPLIT":
			return absent(&c, results)
		}
		return !shown && (!wide || absent(&c, results))
	})

	// Unassigned partitions matter more than balance, so they come first.
	if i := slices.IndexFunc(columns, func(c measure.Column) bool { return c.Title == "UNASSIGNED" }); i > 0 {
		first := columns[i]
		first.About = columns[0].About
		columns = slices.Insert(slices.Delete(columns, i, i+1), 0, first)
	}
	return columns
}

// hasOwnSkew reports whether a strategy's own skew ever differs from the plain
// one.
func hasOwnSkew(r *simulation.Result) bool {
	return slices.ContainsFunc(r.Steps, func(s simulation.Step) bool {
		return output.Number(verdict.Of(&s.Metrics).Skew) != output.Number(s.Metrics.Skew)
	})
}

// absent reports whether a column shows 0, or no figure, in all steps.
func absent(c *measure.Column, results []*simulation.Result) bool {
	for _, r := range results {
		for i := range r.Steps {
			if cell := c.Cell(measured(&r.Steps[i])); cell.Text != "0" && cell.Kind != output.Missing {
				return false
			}
		}
	}
	return true
}
