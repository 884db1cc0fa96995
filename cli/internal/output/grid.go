package output

import (
	"fmt"
	"slices"
	"strings"
)

// A Grid is a table. [Grid.Append] renders it for a terminal, and package page
// for an HTML report. Pass names through [Clean] first.
type Grid struct {
	Caption string
	Columns []Column
	Rows    []Row
	// Legend explains the columns that are not obvious from their titles.
	Legend Legend
	Notes  []string // remarks below the table
}

// A Column describes one column of a [Grid]. Titles are written in capitals,
// unless they are a strategy's spec.
type Column struct {
	Title string
	Above string // the first line of a title that has two
	Right bool   // right-align, for numbers
	Fold  bool   // wrap long text; for the last column only
	Group string // a shared title, printed above adjacent columns that have the same Group
}

// A Row is a row of cells or, if Cells is nil, a heading across all columns.
type Row struct {
	Heading string
	Cells   []Cell
}

// Row adds a row. Cells that are missing at its end are empty.
func (g *Grid) Row(cells ...Cell) { g.Rows = append(g.Rows, Row{Cells: cells}) }

// Heading adds a row of text that spans all columns.
func (g *Grid) Heading(text string) { g.Rows = append(g.Rows, Row{Heading: text}) }

// AddFigures adds a right-aligned column to rows that are complete so far. The
// index that cell gets does not count headings. help may be empty.
func (g *Grid) AddFigures(title, help string, cell func(row int) Cell) {
	g.Columns = append(g.Columns, Column{Title: title, Right: true})
	if help != "" {
		if g.Legend == nil {
			g.Legend = Legend{}
		}
		g.Legend[title] = help
	}

	index := 0
	for i := range g.Rows {
		if row := &g.Rows[i]; row.Cells != nil {
			row.Cells = append(row.Cells, cell(index))
			index++
		}
	}
}

// A Cell is a piece of styled text.
type Cell struct {
	Text  string
	Style Style
	Kind  Kind
	Value float64 // the unrounded number that a figure's text shows
}

// A Kind tells figures from other text. Only figures may be typeset, so that a
// member named "-" or "12345" stays as it is.
type Kind uint8

// The kinds of cells.
const (
	Verbatim Kind = iota
	Numeric       // a number, perhaps with a mark or a unit
	Bounded       // an upper bound; see [Cell.AtMost]
	Missing       // see [Unknown]
)

// Figure returns a cell that shows x as [Number] does.
func Figure[T int | int32 | int64 | float64](x T) Cell {
	return Formatted(Number(float64(x)), float64(x))
}

// Formatted returns a cell that shows value as text, such as "31 ms".
func Formatted(text string, value float64) Cell { return Cell{Text: text, Kind: Numeric, Value: value} }

// Unknown returns the placeholder for a number that is not known.
func Unknown() Cell { return Cell{Text: "-", Style: Faint, Kind: Missing} }

// Optional returns a cell with the cleaned text, or [Unknown] if text is empty.
func Optional(text string) Cell {
	if text == "" {
		return Unknown()
	}
	return Cell{Text: Clean(text)}
}

// Faults returns a cell with a count that is highlighted unless it is 0.
func Faults(n int) Cell {
	if n > 0 {
		return Figure(n).In(Bad)
	}
	return Figure(n)
}

// AtMost marks a figure as an upper bound.
func (c Cell) AtMost() Cell {
	c.Text = "<=" + c.Text
	c.Kind = Bounded
	return c
}

// In returns the cell in another style.
func (c Cell) In(style Style) Cell {
	c.Style = style
	return c
}

// A Legend maps column titles to one-line explanations. Columns that have the
// same explanation share a line.
type Legend map[string]string

// Append writes an empty line, then explains the grids' columns in order. It
// writes nothing if no column has an explanation. Call it directly to print one
// legend below several tables.
func (l Legend) Append(dst []byte, p Terminal, grids ...*Grid) []byte {
	var texts []string
	titles := map[string][]string{}
	for _, g := range grids {
		for _, c := range g.Columns {
			text := l[c.Title]
			if text == "" || slices.Contains(titles[text], c.Title) {
				continue
			}
			if titles[text] == nil {
				texts = append(texts, text)
			}
			titles[text] = append(titles[text], c.Title)
		}
	}
	if len(texts) > 0 {
		dst = append(dst, '\n')
	}
	for _, text := range texts {
		line := strings.Join(titles[text], ", ") + ": " + text
		dst = p.Line(dst, Faint, line)
	}
	return dst
}

// ColumnHelp returns a column's entry in a command's help. A long title gets a
// line of its own.
func ColumnHelp(title, help string) string {
	const width = 11
	if len(title) > width {
		return "  " + title + "\n" + ColumnHelp("", help)
	}
	return fmt.Sprintf("  %-*s  %s\n", width, title, help)
}
