package demo

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
)

// What stands for a partition in the grid.
const (
	cellNone  = "." // the member does not have it
	cellOwned = "#" // it has it since before the last change
	cellFresh = "+" // it got it by that
	cellDead  = "x" // it had it when it died, and nobody else has got it yet
	cellOpen  = "!" // nobody has it
)

const (
	nameColumns  = 12 // of members
	countColumns = 6
	stateColumns = 8
	topicGap     = 2
)

// height is how many rows the grid wants.
func (v *view) height() int {
	n := 1 + len(v.members)
	if v.open() > 0 {
		n++
	}
	return n
}

// open counts partitions that nobody has.
func (v *view) open() (n int) {
	for _, o := range v.owners {
		if o < 0 {
			n++
		}
	}
	return n
}

// grid has titles, a row for each member, and one for what nobody has: in at most so many rows, the last of which stands for all that have no room.
func (v *view) grid(columns, rows int) []row {
	out := []row{v.titles(columns)}
	list := len(v.members)
	if v.open() > 0 {
		list++
	}
	room := max(1, rows-1)
	for i := range list {
		if i == room-1 && list > room {
			return append(out, v.others(i))
		}
		out = append(out, v.member(i, columns))
	}
	return out
}

// cells says whether there is room for each partition.
func (v *view) cells(columns int) bool {
	wanted := nameColumns + countColumns + stateColumns - topicGap
	for i := range v.topics {
		wanted += topicGap + v.wide(i)
	}
	return wanted <= columns
}

// wide is how many columns the cells of a topic take: more than there are partitions, if its name would tell nothing otherwise.
func (v *view) wide(topic int) int {
	return max(int(v.topics[topic].Partitions), min(output.Columns(output.Clean(v.topics[topic].Name)), 8))
}

// counts says whether there is room for a number for each topic.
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
			b.WriteString(left(output.Fit(output.Clean(v.topics[i].Name), 8), 9))
		}
	default:
		fmt.Fprintf(&b, "%s, +: gained in the last change", output.Count(len(v.owners), "partition"))
	}
	return row{{Text: strings.TrimRight(b.String(), " "), Style: output.Title}}
}

// left makes a text as wide as it is to be, with blanks on its left.
func left(text string, columns int) string {
	return strings.Repeat(" ", max(0, columns-output.Columns(text))) + text
}

// member is the row of one; behind all members, that of nobody.
func (v *view) member(at, columns int) row {
	m := viewedMember{name: "(nobody)"}
	owner, style := -1, output.Bad
	if at < len(v.members) {
		m, owner, style = v.members[at], at, output.Plain
		if m.dead {
			style = output.Bad
		}
	}
	var r row
	r.add(style, pad(output.Clean(m.name), nameColumns-1)+" ")
	has, got := 0, 0
	i := 0
	of := make([]string, len(v.topics))
	for t := range v.topics {
		n, fresh := 0, 0
		for range v.topics[t].Partitions {
			if v.owners[i] == owner {
				n++
				if v.fresh[i] && owner >= 0 {
					fresh++
				}
			}
			i++
		}
		has, got = has+n, got+fresh
		of[t] = counted(n, fresh)
	}
	switch {
	case v.cells(columns):
		v.partitions(&r, owner, m.dead)
	case v.counts(columns):
		for _, text := range of {
			r.add(style, left(text, 9))
		}
	default:
		r.add(style, left(counted(has, got), 9))
	}
	if v.cells(columns) || v.counts(columns) {
		r.add(style, fmt.Sprintf("%*d", countColumns, has))
	}
	if m.state != "" {
		state := output.Changed
		if m.dead {
			state = output.Bad
		}
		r.add(state, "  "+m.state)
	}
	return r
}

// counted is a number of partitions, with how many of them came by the last change.
func counted(n, fresh int) string {
	if fresh == 0 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%d+%d", n-fresh, fresh)
}

// partitions adds a character for each.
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

// others stands for all rows from one on.
func (v *view) others(from int) row {
	members, partitions := len(v.members)-from, 0
	for _, o := range v.owners {
		if o < 0 || o >= from {
			partitions++
		}
	}
	return row{{Text: fmt.Sprintf("... %s more, %s not in rows above", output.Count(members, "member"), output.Count(partitions, "partition")), Style: output.Faint}}
}
