package group

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/words"
)

// memberColumns defines the member table. If a column has a show function, the
// column appears only if the function returns true for at least one member.
var memberColumns = []struct {
	output.Column
	cell func(r *report, i int) output.Cell
	show func(m live.Member) bool // if nil, the column is always shown
	wide bool                     // the column is shown only with -o wide

	// text replaces cell and show in a column that needs a member with a text.
	text func(m live.Member) string
	inID bool // the text may only repeat the start of the member id
}{
	{Title: "CONSUMER-ID", cell: func(r *report, i int) output.Cell { return output.Cell{Text: r.names.Show(r.group.Members[i].ID)} }},
	{Title: "GROUP-INSTANCE-ID", text: func(m live.Member) string { return m.InstanceID }, inID: true},
	{Title: "HOST", cell: func(r *report, i int) output.Cell { return output.Optional(r.group.Members[i].Host) }},
	{Title: "CLIENT-ID", text: func(m live.Member) string { return m.ClientID }, inID: true},
	{Title: "RACK", text: func(m live.Member) string { return m.Rack }, wide: true},
	{
		Title: "EPOCH", Right: true, cell: func(r *report, i int) output.Cell {
			return output.Cell{Text: strconv.Itoa(int(r.group.Members[i].Epoch))}
		},
		show: func(m live.Member) bool { return m.Epoch >= 0 }, wide: true,
	},
	{
		Title: "CAPACITY", Right: true, cell: capacityCell,
		show: func(m live.Member) bool { return m.Capacity > 1 || m.Draining },
	},
	{Title: "REVISION", text: func(m live.Member) string { return m.Revision }},
	{Title: "POLICY", text: func(m live.Member) string { return m.Policy }},
	{
		Title: "LABELS", cell: labelsCell,
		show: func(m live.Member) bool { return len(m.Labels) > 0 }, wide: true,
	},
	{Title: "TOPICS", cell: topicsCell, wide: true},
	{
		Title: "#PARTITIONS", Right: true,
		cell: func(r *report, i int) output.Cell { return output.Cell{Text: strconv.Itoa(r.group.Members[i].Count())} },
	},
	{
		Title: "LAG", Right: true,
		cell: lagCell,
	},
	{
		Title: "UTILISATION", Right: true,
		cell: func(r *report, i int) output.Cell { return percent(utilisation(r.group, i)) },
	},
	{Title: "ASSIGNMENT", Fold: true, cell: assignmentCell},
}

// memberGrid returns the table of members. For a large group, it lists only the
// members with the most lag. If the table is wider than the terminal,
// memberGrid drops columns that only repeat the start of the member ID.
func (r *report) memberGrid() *output.Grid {
	g := r.membersWith(true)
	if r.term.Width > 0 && g.Width() > r.term.Width {
		g = r.membersWith(false)
	}
	return g
}

func (r *report) membersWith(repeats bool) *output.Grid {
	g := &output.Grid{Legend: legend}
	members := r.group.Members
	var cells []func(*report, int) output.Cell
	for _, c := range memberColumns {
		if c.text != nil {
			c.cell = func(_ *report, i int) output.Cell { return output.Optional(c.text(members[i])) }
			c.show = func(m live.Member) bool { return c.text(m) != "" }
		}
		differsFromID := func(m live.Member) bool { return !redundant(c.text(m), m.ID) }
		switch {
		case c.wide && !r.wide, c.show != nil && !slices.ContainsFunc(members, c.show),
			c.Title == "UTILISATION" && r.group.Load == nil:
			continue
		case hidesOwners(r.group) && slices.Contains([]string{"TOPICS", "#PARTITIONS", "LAG", "ASSIGNMENT"}, c.Title):
			continue
		case c.inID && !repeats && !slices.ContainsFunc(members, differsFromID):
			continue
		}
		g.Columns = append(g.Columns, c.Column)
		cells = append(cells, c.cell)
	}
	shown := r.selectMembers()
	for _, i := range shown {
		row := make([]output.Cell, len(cells))
		for k, cell := range cells {
			row[k] = cell(r, i)
		}
		g.Row(row...)
	}
	if rest := len(members) - len(shown); rest > 0 {
		g.Heading(fmt.Sprintf("... and %s with no higher lag; --full shows them", words.Count(rest, "more member")))
	}
	return g
}

// selectMembers returns the indexes of the members to show. Names sort
// naturally: m2 comes before m10.
func (r *report) selectMembers() []int {
	order := make([]int, len(r.group.Members))
	for i := range order {
		order[i] = i
	}
	byName := func(a, b int) int { return words.CompareNatural(r.group.Members[a].ID, r.group.Members[b].ID) }
	slices.SortFunc(order, byName)
	if len(order) <= maxRows || r.full {
		return order
	}
	slices.SortStableFunc(order, func(a, b int) int {
		return cmp.Or(cmp.Compare(r.lags[b], r.lags[a]), cmp.Compare(r.group.Members[b].Count(), r.group.Members[a].Count()))
	})
	return order[:truncatedRows]
}

// lagCell formats a member's lag. It shows a dash instead of 0 if the lag of
// one of the member's partitions is unknown.
func lagCell(r *report, i int) output.Cell {
	if r.lags[i] == 0 && r.unknownLag[int32(i)] {
		return output.Unknown()
	}
	return offset(r.lags[i])
}

func capacityCell(r *report, i int) output.Cell {
	m := &r.group.Members[i]
	if m.Draining {
		return output.Cell{Text: "draining", Style: output.Changed}
	}
	return output.Cell{Text: strconv.Itoa(int(max(1, m.Capacity)))}
}

func labelsCell(r *report, i int) output.Cell {
	labels := r.group.Members[i].Labels
	parts := make([]string, 0, len(labels))
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		parts = append(parts, output.Clean(key)+"="+output.Clean(labels[key]))
	}
	return output.Optional(strings.Join(parts, ","))
}

func topicsCell(r *report, i int) output.Cell {
	m := &r.group.Members[i]
	if m.Pattern != "" {
		return output.Cell{Text: "/" + output.Clean(m.Pattern) + "/"}
	}
	if len(m.Topics) > truncatedRows {
		return output.Cell{Text: words.Count(len(m.Topics), "topic")}
	}
	return output.Optional(strings.Join(m.Topics, ","))
}

func assignmentCell(r *report, i int) output.Cell {
	m := &r.group.Members[i]
	text := output.Partitions("", m.Owned)
	if len(text) > maxListed && !r.full && !r.wide {
		text = fmt.Sprintf("%s of %s", words.Count(m.Count(), "partition"), words.Count(len(m.Owned), "topic"))
	}
	if m.SetAside {
		return output.Cell{Text: strings.TrimSpace(text + " (set aside)"), Style: output.Bad}
	}
	if text == "" {
		return output.Unknown()
	}
	return output.Cell{Text: text}
}
