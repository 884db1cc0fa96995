package demo

import "github.com/assignkit/assignkit/cli/internal/output"

// legend explains the grid's symbols and the table's columns, in as many rows
// as the width needs.
func (v *view) legend(columns int) []row {
	symbols := []string{"8+2: 8 partitions kept and 2 gained"}
	if v.cells(columns) {
		symbols = []string{cellOwned + " kept", cellFresh + " gained", cellDead + " owner killed",
			cellOpen + " no owner", cellNone + " not this member's"}
	}
	terms := []string{"excess: moves not needed", "skew: highest minus lowest load",
		"gap: longest pause of a partition"}
	if columns >= tableColumns+killedColumns {
		terms = append(terms, "killed: the same after a kill")
	}
	return append(fill(symbols, columns), fill(terms, columns)...)
}

// fill puts as many entries on each row as fit.
func fill(entries []string, columns int) (out []row) {
	const gap = "   "
	line := entries[0]
	for _, entry := range entries[1:] {
		if len(line+gap+entry) <= columns {
			line += gap + entry
			continue
		}
		out = append(out, row{{Text: line, Style: output.Faint}})
		line = entry
	}
	return append(out, row{{Text: line, Style: output.Faint}})
}
