package simulate

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/words"
)

// maxLoads limits the rows of the load histogram. If there are more distinct
// loads, each row covers a range.
const maxLoads = 12

// loadGrid summarises a large group as a histogram of partitions per member,
// before and after.
func (v *view) loadGrid(ks ...int) *output.Grid {
	g := &output.Grid{Columns: []output.Column{{Title: "PARTITIONS", Right: true}}}
	for _, k := range ks {
		group := ""
		if len(ks) > 1 {
			group = output.Clean(v.results[k].Strategy)
		}
		if !v.ownersOnly {
			g.Columns = append(g.Columns, output.Column{Title: "BEFORE", Right: true, Group: group})
		}
		g.Columns = append(g.Columns, output.Column{Title: "AFTER", Right: true, Group: group})
	}
	for _, r := range v.ranges(ks) {
		row := []output.Cell{{Text: r.String()}}
		for _, k := range ks {
			before, after := 0, 0
			for i := range v.members[k] {
				before += r.count(v.members[k][i].before)
				after += r.count(v.members[k][i].after)
			}
			if !v.ownersOnly {
				row = append(row, membersCell(before))
			}
			row = append(row, membersCell(after))
		}
		g.Row(row...)
	}
	return g
}

func membersCell(n int) output.Cell {
	if n == 0 {
		return output.Unknown()
	}
	return output.Cell{Text: words.Count(n, "member")}
}

// span is an inclusive range of loads.
type span struct{ from, to int }

func (s span) String() string {
	if s.from == s.to {
		return strconv.Itoa(s.from)
	}
	return fmt.Sprintf("%d-%d", s.from, s.to)
}

// words is like String for a sentence.
func (s span) words() string { return strings.Replace(s.String(), "-", " to ", 1) }

func (s span) count(load int) int {
	if load != absent && s.from <= load && load <= s.to {
		return 1
	}
	return 0
}

// ranges returns at most maxLoads histogram buckets, one per load if they fit.
func (v *view) ranges(ks []int) []span {
	var loads []int
	for _, k := range ks {
		for i := range v.members[k] {
			loads = append(loads, v.members[k][i].before, v.members[k][i].after)
		}
	}
	slices.Sort(loads)
	loads = slices.Compact(loads)
	if loads[0] == absent {
		loads = loads[1:]
	}
	var out []span
	if len(loads) <= maxLoads {
		for _, n := range loads {
			out = append(out, span{n, n})
		}
		return out
	}
	low, high := loads[0], loads[len(loads)-1]
	step := (high - low + maxLoads) / maxLoads
	for from := low; from <= high; from += step {
		out = append(out, span{from, min(from+step-1, high)})
	}
	return out
}
