package simulate

import (
	"fmt"
	"strconv"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/strategy"
)

// tables holds the side-by-side tables, which have a column for each strategy.
type tables struct {
	title      string
	loads      *output.Grid // only for large groups
	members    *output.Grid
	partitions *output.Grid // nil in large groups
}

// fit reports whether all tables fit the terminal's width.
func (t *tables) fit(p output.Terminal) bool {
	if p.Width == 0 {
		return true
	}
	for _, g := range []*output.Grid{t.loads, t.members, t.partitions} {
		if g != nil && g.Width() > p.Width {
			return false
		}
	}
	return true
}

func (t *tables) append(dst []byte, p output.Terminal) []byte {
	dst = append(p.Wrap(dst, output.Cell{Text: t.title, Style: output.Bold}), '\n')
	for _, g := range []*output.Grid{t.loads, t.members, t.partitions} {
		if g != nil {
			dst = append(g.Append(dst, p), '\n')
		}
	}
	return dst
}

func (v *view) sideBySide() *tables {
	subject := "partitions per member"
	if v.ownersOnly && !v.countsOnly {
		subject += " (and which)"
	}

	t := &tables{title: v.title(subject)}
	if v.listsMembers() {
		t.members = v.memberColumns()
	}
	if v.large() {
		t.loads = v.loadGrid(v.all()...)
	}
	if rows := v.selectPartitions(v.all()...); rows != nil {
		t.partitions = v.partitionColumns(rows)
	}
	return t
}

// all returns the indexes of all strategies.
func (v *view) all() []int {
	ks := make([]int, len(v.results))
	for k := range ks {
		ks[k] = k
	}
	return ks
}

// memberColumns shows each member's partition counts, with one column per
// strategy. All strategies have the same members.
func (v *view) memberColumns() *output.Grid {
	g := &output.Grid{Columns: []output.Column{{Title: "MEMBER"}}}
	for _, r := range v.results {
		g.Columns = append(g.Columns, output.Column{Title: output.Clean(r.Strategy)})
	}
	shown := v.selectMembers(v.all()...)
	for _, i := range shown {
		row := []output.Cell{{Text: v.names.Show(v.members[0][i].member)}}
		for k := range v.results {
			row = append(row, v.changeCell(&v.members[k][i]))
		}
		g.Row(row...)
	}
	v.more(g, len(shown))
	return g
}

// changeCell formats a change as "4 -> 3 (-1)", or as "4" if nothing moved.
func (v *view) changeCell(c *change) output.Cell {
	gained, lost := strategy.Count(c.gained), strategy.Count(c.lost)
	switch {
	case v.ownersOnly && c.after > 0 && !v.countsOnly && v.listsOwned(c):
		return output.Cell{Text: fmt.Sprintf("%d (%s)", c.after, output.Partitions("", c.owned))}
	case v.ownersOnly:
		return output.Cell{Text: strconv.Itoa(c.after)}
	case c.after == absent:
		return output.Cell{Text: fmt.Sprintf("%d -> left", c.before), Style: output.Bad}
	case c.before == absent:
		return output.Cell{Text: fmt.Sprintf("new -> %d", c.after), Style: output.Good}
	case gained == 0 && lost == 0:
		return output.Cell{Text: strconv.Itoa(c.after)}
	}
	text := fmt.Sprintf("%d -> %d (", c.before, c.after)
	if gained > 0 {
		text += fmt.Sprintf("+%d", gained)
	}
	if lost > 0 {
		if gained > 0 {
			text += " "
		}
		text += fmt.Sprintf("-%d", lost)
	}
	return output.Cell{Text: text + ")", Style: output.Changed}
}

// partitionColumns shows each partition's owner, with one column per strategy.
// A moved partition also shows its previous owner.
func (v *view) partitionColumns(rows []int) *output.Grid {
	g := &output.Grid{Columns: []output.Column{{Title: "PARTITION"}}}
	for _, r := range v.results {
		g.Columns = append(g.Columns, output.Column{Title: output.Clean(r.Strategy)})
	}
	for _, i := range rows {
		row := []output.Cell{{Text: v.partitions[0][i].name}}
		for k := range v.results {
			p := &v.partitions[k][i]
			cell := v.afterCell(p)
			if p.moved() {
				cell = output.Cell{Text: v.nameCell(p.before, 0).Text + " -> " + cell.Text, Style: output.Changed}
			}
			row = append(row, cell)
		}
		g.Row(row...)
	}
	return g
}
