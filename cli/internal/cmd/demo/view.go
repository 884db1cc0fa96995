package demo

import (
	"fmt"
	"strings"
	"time"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// A view is a snapshot of the data that the screen shows.
type view struct {
	elapsed time.Duration
	change  string // the change in progress, or ""
	paused  bool
	keys    bool // a keyboard is available
	shown   int  // index of the selected group
	groups  []groupView
	lines   []string // event lines, oldest first

	// These fields describe the selected group.
	topics  []strategy.Topic
	members []memberView
	owners  []int  // per partition, an index into members, or -1 if unowned
	fresh   []bool // per partition, whether the last change moved it
}

// A groupView holds one group's statistics.
type groupView struct {
	spec        string
	rebalancing bool
	sums        totals
}

// A memberView is a member of the selected group.
type memberView struct {
	name, state string // state is "" for an active member
	dead        bool
}

// A row is one line of the screen, as a sequence of styled cells.
type row []output.Cell

func (r *row) add(style output.Style, text string) {
	if n := len(*r); n > 0 && (*r)[n-1].Style == style {
		(*r)[n-1].Text += text
		return
	}
	*r = append(*r, output.Cell{Text: text, Style: style})
}

// fit truncates the row to the given width.
func (r row) fit(columns int) row {
	out := row{}
	for _, c := range r {
		text := output.Fit(c.Text, columns)
		out = append(out, output.Cell{Text: text, Style: c.Style})
		columns -= output.Columns(text)
		if text != c.Text || columns == 0 {
			break
		}
	}
	return out
}

// The smallest screen that shows the grid.
const (
	leastColumns = 40
	leastRows    = 12
)

// rows draws the view within the given screen size.
func (v *view) rows(columns, rows int) []row {
	var out []row
	if columns < leastColumns || rows < leastRows {
		out = v.small(rows)
	} else {
		out = v.large(columns, rows)
	}
	if len(out) > rows {
		out = out[:rows]
	}
	for i := range out {
		out[i] = out[i].fit(columns)
	}
	return out
}

// small draws only the selected group's statistics. It is used if the screen is
// too small for the partition grid.
func (v *view) small(rows int) []row {
	g := &v.groups[v.shown]
	nobody := 0
	for _, o := range v.owners {
		if o < 0 || v.members[o].dead {
			nobody++
		}
	}
	out := []row{
		{{Text: output.Clean(g.spec), Style: output.Bold}},
		{{Text: v.state()}},
		{{Text: "gap " + seconds(g.sums.gap)}},
		{{Text: fmt.Sprintf("moved %d", g.sums.moved())}},
		{{Text: "skew " + output.Number(g.sums.skew)}},
		{{Text: words.Count(len(v.members), "member")}},
		{{Text: words.Count(len(v.owners), "partition")}},
	}
	if nobody > 0 {
		out = append(out, row{{Text: fmt.Sprintf("unread %d", nobody), Style: output.Bad}})
	}
	if n := len(v.lines); n > 0 && len(out) < rows {
		out = append(out, row{{Text: strings.TrimSpace(v.lines[n-1]), Style: output.Faint}})
	}
	return out
}

// state returns the elapsed time and the current activity.
func (v *view) state() string {
	text := v.change
	switch {
	case text == "" && v.paused:
		text = "paused"
	case text == "":
		text = "stable"
	case v.paused:
		text += ", then paused"
	}
	return fmt.Sprintf("%.1fs %s", v.elapsed.Seconds(), text)
}

const keyHelp = "a add  k kill  l leave  space pause  q quit"

// large draws the header, grid, strategy table, event lines, legend and key
// help.
func (v *view) large(columns, rows int) []row {
	head := row{
		{Text: "demo  "}, {Text: output.Clean(v.groups[v.shown].spec), Style: output.Bold}, {Text: "  " + v.state()},
	}
	var foot []row
	if v.keys {
		text := keyHelp
		if n := len(v.groups); n > 1 {
			text = fmt.Sprintf("1-%d strategy  ", n) + text
		}
		foot = []row{{{Text: text, Style: output.Faint}}}
	}

	// A short screen loses its blank rows first. If not even one event fits
	// then, the table keeps only its title and the selected strategy.
	table := v.table(columns)
	const lines, gaps = 3, 2 // rows reserved for events and for spacing
	wanted := 1 + v.height() + len(table) + lines + gaps + len(foot)
	spaced := wanted <= rows
	if rows < wanted-gaps-lines+1 {
		table = []row{table[0], table[1+v.shown]}
	}
	gridRows := rows - 2 - len(table) - len(foot) // the header and one event take two rows
	if spaced {
		gridRows -= gaps
	}

	out := []row{head}
	out = append(out, v.grid(columns, gridRows)...)
	if spaced {
		out = append(out, nil)
	}
	out = append(out, table...)
	if spaced {
		out = append(out, nil)
	}

	// The legend takes only the rows that the latest two events leave.
	legend := v.legend(columns)
	spare := max(0, rows-len(out)-len(foot)-2)
	foot = append(legend[:min(len(legend), spare)], foot...)

	// The latest events fill the rest. Padding keeps the footer at the bottom.
	rest := rows - len(out) - len(foot)
	events := v.lines[max(0, len(v.lines)-rest):]
	for _, line := range events {
		out = append(out, row{{Text: line}})
	}
	for range rest - len(events) {
		out = append(out, nil)
	}
	return append(out, foot...)
}

// Widths of the table without the strategy's name, and of its optional last
// column, which is part of that.
const (
	tableColumns  = 2 + 7 + 8 + 7 + 8 + killedColumns
	killedColumns = 8
)

// table draws a title row and a row for each strategy.
func (v *view) table(columns int) []row {
	// A narrow screen drops the column "killed", and truncates the names.
	numbersWidth := tableColumns
	showKilled := columns >= tableColumns+killedColumns
	if !showKilled {
		numbersWidth -= killedColumns
	}
	nameWidth := len("strategy")
	for i := range v.groups {
		nameWidth = max(nameWidth, output.Columns(output.Clean(v.groups[i].spec)))
	}
	nameWidth = max(4, min(nameWidth, columns-numbersWidth))

	var title row
	title.add(output.Title,
		fmt.Sprintf("  %s%7s%8s%7s%8s", pad("strategy", nameWidth), "moved", "excess", "skew", "gap"))
	if showKilled {
		title.add(output.Title, fmt.Sprintf("%*s", killedColumns, "killed"))
	}
	out := []row{title}

	for i := range v.groups {
		stats := &v.groups[i]
		style := output.Plain
		if i == v.shown {
			style = output.Bold
		}

		var line row
		line.add(style, fmt.Sprintf("%d %s%7d", i+1, pad(output.Clean(stats.spec), nameWidth), stats.sums.moved()))
		switch {
		case stats.sums.bound: // the excess of some change is unknown
			line.add(style, fmt.Sprintf("%8s", "?"))
		case stats.sums.excess > 0:
			line.add(output.Bad, fmt.Sprintf("%8d", stats.sums.excess))
		default:
			line.add(output.Good, fmt.Sprintf("%8d", 0))
		}
		line.add(style, fmt.Sprintf("%7s%8s", output.Number(stats.sums.skew), seconds(stats.sums.gap)))
		if showKilled {
			line.add(style, fmt.Sprintf("%*s", killedColumns, seconds(stats.sums.killed)))
		}
		if stats.rebalancing {
			line.add(output.Changed, "  ...")
		}
		out = append(out, line)
	}
	return out
}

// pad truncates or pads text to the given width.
func pad(text string, columns int) string {
	text = output.Fit(text, columns)
	return text + strings.Repeat(" ", max(0, columns-output.Columns(text)))
}
