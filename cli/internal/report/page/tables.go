package page

import (
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/measure"
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/simulation"
)

// A tableView is a grid formatted for the template. Its first column names the
// rows.
type tableView struct {
	Caption string
	Columns []columnView
	Rows    []tableRow
	Notes   []string
}

type columnView struct {
	Title  string
	Help   string // for the glossary
	Number bool
}

type tableRow struct {
	Heading string
	Cells   []cellView
}

type cellView struct {
	Text   string
	Exact  string // the full value, if Text is rounded
	Number bool
	Class  string
}

// view formats a grid.
func view(g *output.Grid) tableView {
	v := tableView{Caption: output.Clean(g.Caption), Notes: cleanAll(g.Notes)}
	for _, c := range g.Columns {
		column := columnView{Title: columnTitle(c), Number: c.Right}
		if help := g.Legend[c.Title]; help != "" {
			column.Help = output.Clean(output.Capitalise(strings.TrimSuffix(help, ".")) + ".")
		}
		v.Columns = append(v.Columns, column)
	}

	for _, r := range g.Rows {
		row := tableRow{Heading: cleanOptional(r.Heading)}
		for i, c := range r.Cells {
			cell := viewCell(c)
			cell.Number = g.Columns[i].Right
			row.Cells = append(row.Cells, cell)
		}
		v.Rows = append(v.Rows, row)
	}
	return v
}

// columnTitle joins the parts of a title, in sentence case.
func columnTitle(c output.Column) string {
	title := strings.TrimSpace(c.Above + " " + c.Title)
	if c.Group != "" {
		return output.Clean(sentenceCase(c.Group) + ": " + strings.ToLower(title))
	}
	return output.Clean(sentenceCase(title))
}

// sentenceCase converts a title in capitals. Any other is a strategy's spec,
// and stays as it is.
func sentenceCase(title string) string {
	if title != strings.ToUpper(title) {
		return title
	}
	return output.Capitalise(strings.ToLower(title))
}

// classes holds the CSS classes of styles. Bad cells are bold, so they stand
// out without colour.
var classes = map[output.Style]string{output.Good: "good", output.Bad: "bad", output.Changed: "bad"}

// viewCell typesets a figure, and leaves other text as it is.
func viewCell(c output.Cell) cellView {
	v := cellView{Text: cleanOptional(c.Text), Class: classes[c.Style]}
	switch c.Kind {
	case output.Verbatim:
		return v
	case output.Missing:
		return cellView{Text: "–"}
	case output.Bounded:
		v.Text = strings.Replace(v.Text, "<=", "≤", 1)
		v.Class = "" // an upper bound proves no fault
	case output.Numeric:
	}

	v.Text = strings.Replace(v.Text, output.Number(c.Value), decimal(c.Value), 1)
	v.Exact = exact(c.Value, v.Text)
	return v
}

// glossary returns one column for each distinct title that has help text.
func glossary(columns []columnView) (terms []columnView) {
	seen := map[string]bool{}
	for _, c := range columns {
		if c.Help != "" && !seen[c.Title] {
			seen[c.Title] = true
			terms = append(terms, c)
		}
	}
	return terms
}

// stepTable returns a table with a row for each column of the charts.
func stepTable(strategy string, columns []column) *output.Grid {
	table := &output.Grid{Caption: "Steps of " + strategy, Columns: []output.Column{{Title: "STEP"}, {Title: "EVENT"}}}
	steps := make([]measure.Step, len(columns))
	for i := range columns {
		c := &columns[i]
		number := grouped(c.from)
		if c.to > c.from {
			number += "–" + grouped(c.to)
		}
		table.Row(output.Cell{Text: number}, output.Cell{Text: c.event})

		// Balance cannot be judged while partitions wait for the next
		// cooperative round.
		own := verdict.Of(&c.metrics)
		own.Withheld = c.withheld
		step := &simulation.Step{Metrics: c.metrics, Rounds: c.rounds}
		steps[i] = measure.Step{Step: step, Own: own, Optimum: c.optimum}
	}

	table.AddFigures("MEMBERS", "", func(i int) output.Cell { return output.Figure(steps[i].Metrics.Members) })
	table.AddFigures("PARTITIONS", "partitions of topics that have a subscriber",
		func(i int) output.Cell { return output.Figure(steps[i].Metrics.Partitions) })
	for _, m := range measure.In(measure.Page) {
		help := strings.TrimSpace(m.Help + ". " + m.Detail)
		table.AddFigures(m.Title, help, func(i int) output.Cell { return withoutPraise(m.Cell(steps[i])) })
	}
	return table
}

// withoutPraise drops the style Good. Only a summary has it, because a good
// step may be part of an unsound run.
func withoutPraise(c output.Cell) output.Cell {
	if c.Style == output.Good {
		return c.In(output.Plain)
	}
	return c
}

// readouts returns the metrics shown beside a strategy's name. They show the
// last step of its table until the reader selects another.
func readouts(steps *tableView, limits *scale) (list []readout) {
	last := steps.Rows[len(steps.Rows)-1].Cells
	for _, title := range []string{"Unassigned", "Moves", "Excess", "Skew", "Optimum", "Max", "Min"} {
		if title == "Optimum" && !limits.optimum || title == "Unassigned" && !limits.unassigned {
			continue
		}
		k := slices.IndexFunc(steps.Columns, func(c columnView) bool { return c.Title == title })
		list = append(list, readout{Title: title, Column: k, Text: last[k].Text})
	}
	return list
}
