package output

import (
	"slices"
	"strings"
)

// gap is the number of spaces between columns.
const gap = 2

// Width returns the grid's preferred width. A column whose text can wrap counts
// as at most 24 characters wide.
func (g *Grid) Width() int {
	widths := g.widths()
	for i, c := range g.Columns {
		if c.Fold {
			widths[i] = min(widths[i], 24)
		}
	}
	return total(widths)
}

func total(widths []int) int {
	sum := 0
	for i, w := range widths {
		if i > 0 {
			sum += gap
		}
		sum += w
	}
	return sum
}

func (g *Grid) widths() []int {
	widths := make([]int, len(g.Columns))
	for i, c := range g.Columns {
		widths[i] = max(width(c.Title), width(c.Above))
	}
	for _, r := range g.Rows {
		for i, c := range r.Cells {
			widths[i] = max(widths[i], width(c.Text))
		}
	}
	return widths
}

// Append writes the caption, the table, the legend of its columns and the notes.
func (g *Grid) Append(dst []byte, p Terminal) []byte {
	if g.Caption != "" {
		dst = p.Line(dst, Bold, g.Caption+":")
	}
	dst = g.Legend.Append(g.appendRows(dst, p), p, g)
	for _, note := range g.Notes {
		dst = p.Line(dst, Faint, note)
	}
	return dst
}

func (g *Grid) appendRows(dst []byte, p Terminal) []byte {
	widths := g.widths()
	last := len(widths) - 1
	if g.Columns[last].Fold && p.Width > 0 {
		rest := p.Width - total(widths) + widths[last]
		widths[last] = min(widths[last], max(rest, 20))
	}
	dst = g.groups(dst, widths, p)
	above := make([]Cell, len(g.Columns))
	titles := make([]Cell, len(g.Columns))
	for i, c := range g.Columns {
		above[i] = Cell{Text: c.Above, Style: Title}
		titles[i] = Cell{Text: c.Title, Style: Title}
	}
	if slices.ContainsFunc(above, func(c Cell) bool { return c.Text != "" }) {
		dst = g.line(dst, widths, above, p)
	}
	dst = g.line(dst, widths, titles, p)
	for _, r := range g.Rows {
		if r.Cells == nil {
			dst = p.Line(dst, Bold, r.Heading)
			continue
		}
		dst = g.folded(dst, widths, r.Cells, p)
	}
	return dst
}

// groups writes the row of titles that span several columns, if there are any.
func (g *Grid) groups(dst []byte, widths []int, p Terminal) []byte {
	var b strings.Builder
	named := false
	for i := 0; i < len(widths); {
		j, span := i+1, widths[i]
		for j < len(widths) && g.Columns[j].Group == g.Columns[i].Group {
			span += gap + widths[j]
			j++
		}
		name := g.Columns[i].Group
		named = named || name != ""
		b.WriteString(name)
		b.WriteString(strings.Repeat(" ", max(0, span-width(name))+gap))
		i = j
	}
	if !named {
		return dst
	}
	return append(p.Append(dst, Bold, strings.TrimRight(b.String(), " ")), '\n')
}

// folded writes a row, wrapping its last cell onto further lines if necessary.
func (g *Grid) folded(dst []byte, widths []int, cells []Cell, p Terminal) []byte {
	last := len(g.Columns) - 1
	if !g.Columns[last].Fold || len(cells) <= last || width(cells[last].Text) <= widths[last] {
		return g.line(dst, widths, cells, p)
	}
	row := append([]Cell(nil), cells...)
	for i, part := range fold(cells[last].Text, widths[last]) {
		if i > 0 {
			row = make([]Cell, len(cells))
			row[last].Style = cells[last].Style
		}
		row[last].Text = part
		dst = g.line(dst, widths, row, p)
	}
	return dst
}

// line writes one line, without spaces at its end.
func (g *Grid) line(dst []byte, widths []int, cells []Cell, p Terminal) []byte {
	pending := 0
	for i, c := range cells {
		if i > 0 {
			pending += gap
		}
		room := widths[i] - width(c.Text)
		if g.Columns[i].Right {
			pending += max(0, room)
		}
		if c.Text != "" {
			for range pending {
				dst = append(dst, ' ')
			}
			pending = 0
			dst = p.Append(dst, c.Style, c.Text)
		}
		if !g.Columns[i].Right {
			pending += max(0, room)
		}
	}
	return append(dst, '\n')
}
