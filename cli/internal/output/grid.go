package output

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
