package page

import (
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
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
