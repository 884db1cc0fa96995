package demo

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/words"
)

// Symbols for a partition in a member's row.
const (
	cellNone  = "." // not owned by this member
	cellOwned = "#" // owned since before the last membership change
	cellFresh = "+" // gained in the last membership change
	cellDead  = "x" // still assigned to a killed member
	cellOpen  = "!" // unowned
)

const (
	nameColumns  = 12 // width of member names
	countColumns = 6
	stateColumns = 8
	topicGap     = 2
)

// height returns the number of rows in the full grid.
func (v *view) height() int {
	n := 1 + len(v.members)
	if v.open() > 0 {
		n++
	}
	return n
}

// open counts the unowned partitions.
func (v *view) open() (n int) {
	for _, o := range v.owners {
		if o < 0 {
			n++
		}
	}
	return n
}

// grid draws the column titles, a row for each member and a row for unowned
// partitions. If the rows do not fit on the screen, the last row summarises the
// omitted rows.
func (v *view) grid(columns, rows int) []row {
	out := []row{v.titles(columns)}
	list := v.height() - 1
	room := max(1, rows-1)
	for i := range list {
		if i == room-1 && list > room {
			return append(out, v.others(i))
		}
		out = append(out, v.member(i, columns))
	}
	return out
}

// cells reports whether there is room for one character per partition.
func (v *view) cells(columns int) bool {
	wanted := nameColumns + countColumns + stateColumns - topicGap
	for i := range v.topics {
		wanted += topicGap + v.wide(i)
	}
	return wanted <= columns
}

// wide returns the screen width of a topic, which is one column per partition.
// A small topic is widened to fit up to eight characters of its name.
func (v *view) wide(topic int) int {
	return max(int(v.topics[topic].Partitions), min(output.Columns(output.Clean(v.topics[topic].Name)), 8))
}

// counts reports whether the screen is wide enough to show a partition count
// for each topic.
func (v *view) counts(columns int) bool {
	return nameColumns+9*len(v.topics)+countColumns+stateColumns <= columns
}

func (v *view) titles(columns int) row {
	var b strings.Builder
	b.WriteString(strings.Repeat(" ", nameColumns))
	switch {
	case v.cells(columns):
		for i := range v.topics {
			if i > 0 {
				b.WriteString(strings.Repeat(" ", topicGap))
			}
			b.WriteString(pad(output.Clean(v.topics[i].Name), v.wide(i)))
		}
	case v.counts(columns):
		for i := range v.topics {
			b.WriteString(padLeft(output.Fit(output.Clean(v.topics[i].Name), 8), 9))
		}
	default:
		fmt.Fprintf(&b, "%s, +: gained in the last change", words.Count(len(v.owners), "partition"))
	}
	return row{{Text: strings.TrimRight(b.String(), " "), Style: output.Title}}
}

// padLeft right-aligns text in the given width.
func padLeft(text string, columns int) string {
	return strings.Repeat(" ", max(0, columns-output.Columns(text))) + text
}

// member draws a member's row. For the index len(v.members), it draws the row
// of unowned partitions.
func (v *view) member(index, columns int) row {
	shown := memberView{name: "(nobody)"}
	owner := -1
	style := output.Bad
	if index < len(v.members) {
		shown = v.members[index]
		owner = index
		style = output.Plain
		if shown.dead {
			style = output.Bad
		}
	}

	var line row
	line.add(style, pad(output.Clean(shown.name), nameColumns-1)+" ")

	// v.owners and v.fresh hold the partitions of all topics, one topic after
	// another.
	total, gained := 0, 0
	partition := 0
	byTopic := make([]string, len(v.topics))
	for topic := range v.topics {
		owned, fresh := 0, 0
		for range v.topics[topic].Partitions {
			if v.owners[partition] == owner {
				owned++
				if v.fresh[partition] && owner >= 0 {
					fresh++
				}
			}
			partition++
		}
		total += owned
		gained += fresh
		byTopic[topic] = counted(owned, fresh)
	}

	// Show the most detail that fits: each partition, each topic, or the total.
	switch {
	case v.cells(columns):
		v.partitions(&line, owner, shown.dead)
	case v.counts(columns):
		for _, text := range byTopic {
			line.add(style, padLeft(text, 9))
		}
	default:
		line.add(style, padLeft(counted(total, gained), 9))
	}
	if v.cells(columns) || v.counts(columns) {
		line.add(style, fmt.Sprintf("%*d", countColumns, total))
	}

	if shown.state != "" {
		state := output.Changed
		if shown.dead {
			state = output.Bad
		}
		line.add(state, "  "+shown.state)
	}
	return line
}

// counted formats a partition count as kept+gained.
func counted(n, fresh int) string {
	if fresh == 0 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%d+%d", n-fresh, fresh)
}

// partitions appends one symbol per partition to r.
func (v *view) partitions(r *row, owner int, dead bool) {
	i := 0
	for t := range v.topics {
		if t > 0 {
			r.add(output.Faint, strings.Repeat(" ", topicGap))
		}
		for range v.topics[t].Partitions {
			switch {
			case v.owners[i] != owner:
				r.add(output.Faint, cellNone)
			case owner < 0:
				r.add(output.Bad, cellOpen)
			case dead:
				r.add(output.Bad, cellDead)
			case v.fresh[i]:
				r.add(output.Good, cellFresh)
			default:
				r.add(output.Plain, cellOwned)
			}
			i++
		}
		r.add(output.Faint, strings.Repeat(" ", v.wide(t)-int(v.topics[t].Partitions)))
	}
}

// others summarises the rows that do not fit, starting at the given index.
func (v *view) others(from int) row {
	members, partitions := len(v.members)-from, 0
	for _, o := range v.owners {
		if o < 0 || o >= from {
			partitions++
		}
	}
	return row{{Text: fmt.Sprintf("... %s more, %s not in rows above", words.Count(members, "member"), words.Count(partitions, "partition")), Style: output.Faint}}
}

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
