package output

import (
	"fmt"
	"slices"
	"strings"
)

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
		dst = append(p.Wrap(dst, Cell{Text: line, Style: Faint}), '\n')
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
