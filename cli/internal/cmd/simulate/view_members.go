package simulate

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// memberGrid returns the table of members for the strategy with index k.
func (v *view) memberGrid(k int) *output.Grid {
	g := &output.Grid{Columns: []output.Column{{Title: "MEMBER"}, {Title: "BEFORE", Right: true}, {Title: "AFTER", Right: true},
		{Title: "GAINED", Right: true}, {Title: "LOST", Right: true}, {Title: "PARTITIONS", Fold: true}}}
	if v.ownersOnly {
		g.Columns = []output.Column{{Title: "MEMBER"}, {Title: "#PARTITIONS", Right: true}, {Title: "PARTITIONS", Fold: true}}
	}
	shown := v.selectMembers(k)
	for _, i := range shown {
		c := &v.members[k][i]
		name := output.Cell{Text: v.names.Show(c.member)}
		if v.ownersOnly {
			g.Row(name, loadCell(c.after, ""), v.listed("", c.owned))
			continue
		}
		g.Row(name, loadCell(c.before, "new"), loadCell(c.after, "left"),
			signed("+", strategy.Count(c.gained), output.Good), signed("-", strategy.Count(c.lost), output.Bad), v.moves(c))
	}
	v.more(g, len(shown))
	return g
}

// more adds a row with the number of omitted members, if there are any.
func (v *view) more(g *output.Grid, shown int) {
	if rest := len(v.members[0]) - shown; rest > 0 {
		g.Heading(fmt.Sprintf("... and %s; --full shows them", words.Count(rest, "more member")))
	}
}

// shownMembers is the number of members listed for a large group.
const shownMembers = 10

// selectMembers returns the members to show. For a large group, it picks the
// members that gain and lose the most partitions. ks holds the indexes of the
// strategies to consider.
func (v *view) selectMembers(ks ...int) []int {
	order := report.Indexes(len(v.members[0]))
	if !v.large() {
		return order
	}
	weight := make([]int, len(order))
	for _, k := range ks {
		for i := range order {
			c := &v.members[k][i]
			weight[i] += strategy.Count(c.gained) + strategy.Count(c.lost)
			if c.before == absent || c.after == absent {
				weight[i] += 1 << 20 // rank joining and leaving members first, as they cause the other moves
			}
		}
	}
	if v.ownersOnly { // there are no changes to rank members by
		return order[:shownMembers]
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(weight[b], weight[a]) })
	order = order[:shownMembers]
	slices.Sort(order)
	return order
}

// maxListed is the longest list of partitions, in bytes, that a table shows. A
// longer list is replaced by a count.
const maxListed = 160

// moves lists the partitions that a member gains and loses.
func (v *view) moves(c *change) output.Cell {
	gained, lost := v.listed("+", c.gained), v.listed("-", c.lost)
	if gained.Text != "" && lost.Text != "" {
		gained.Text += " "
	}
	return output.Cell{Text: gained.Text + lost.Text}
}

// listed formats a list of partitions, or only their count if the list is long.
func (v *view) listed(sign string, list []strategy.TopicPartitions) output.Cell {
	if len(list) == 0 {
		return output.Cell{}
	}
	text := output.Partitions(sign, list)
	if len(text) > maxListed && !v.full && !v.whole {
		text = fmt.Sprintf("%s%s of %s", sign, words.Count(strategy.Count(list), "partition"), words.Count(len(list), "topic"))
	}
	return output.Cell{Text: text}
}

// listsOwned reports whether a member's partitions are few enough to list.
func (v *view) listsOwned(c *change) bool {
	return v.full || v.whole || len(output.Partitions("", c.owned)) <= maxListed
}

func loadCell(n int, missing string) output.Cell {
	if n == absent {
		return output.Cell{Text: missing, Style: output.Changed}
	}
	return output.Cell{Text: strconv.Itoa(n)}
}

func signed(sign string, n int, style output.Style) output.Cell {
	if n == 0 {
		return output.Unknown()
	}
	return output.Cell{Text: sign + strconv.Itoa(n), Style: style}
}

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
