package simulate

import (
	"slices"
	"strconv"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A partitionRow holds a partition's old and new owner; "" means unowned.
type partitionRow struct {
	name          string
	before, after string
	reason        string // why the partition is unassigned
	note          string // how the partition moved
}

// moved reports whether the owner changed.
func (p *partitionRow) moved() bool { return p.before != p.after }

// partitionRows lists all partitions of the group for each strategy, sorted by
// topic and partition number.
func partitionRows(results []*simulation.Result) [][]partitionRow {
	rows := make([][]partitionRow, len(results))
	for k, r := range results {
		last := report.LastStep(r)
		was, is := ownersByName(before(r)), ownersByName(last.Assignment.Members)
		moves := movesByName(r)
		reasons := map[strategy.TopicPartition]string{}
		for _, u := range last.Assignment.Unassigned {
			reasons[strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}] = report.Reason(u)
		}
		rows[k] = make([]partitionRow, 0, report.Partitions(last))
		for n := range last.Group.Topics {
			t := &last.Group.Topics[n]
			for p := range t.Partitions {
				id := strategy.TopicPartition{Topic: t.Name, Partition: p}
				row := partitionRow{name: output.Clean(t.Name) + ":" + strconv.Itoa(int(p)), before: was[id], after: is[id], reason: reasons[id]}
				row.note = moveNote(moves[id])
				if row.note == "" && row.moved() {
					row.note = "new"
				}
				rows[k] = append(rows[k], row)
			}
		}
	}
	return rows
}

// A moveTally counts a partition's moves, and has the kind of the last.
type moveTally struct {
	count int
	kind  simulation.MoveKind
}

// movesByName counts each partition's moves since the baseline assignment.
func movesByName(r *simulation.Result) map[strategy.TopicPartition]moveTally {
	moves := map[strategy.TopicPartition]moveTally{}
	for _, step := range r.Expand(simulation.Moves) { // a settled start has none
		for _, m := range step.Moved {
			id := strategy.TopicPartition{Topic: m.Topic, Partition: m.Partition}
			moves[id] = moveTally{count: moves[id].count + 1, kind: m.Kind}
		}
	}
	return moves
}

func moveNote(moves moveTally) string {
	switch moves.count {
	case 0:
		return ""
	case 1:
		return moves.kind.String()
	}
	return words.Count(moves.count, "move")
}

func ownersByName(members map[string][]strategy.TopicPartitions) map[strategy.TopicPartition]string {
	owners := map[strategy.TopicPartition]string{}
	for id, list := range members {
		for _, p := range partitionlist.Flatten(list) {
			owners[p] = id
		}
	}
	return owners
}

// selectPartitions returns the indexes of the partitions to list for the
// strategies with the indexes ks, or nil if there are none.
func (v *view) selectPartitions(ks ...int) (rows []int) {
	if v.partitions == nil {
		return nil
	}

	for i := range v.partitions[0] {
		isUnowned := func(k int) bool { return v.partitions[k][i].after == "" }
		if !v.brief() || slices.ContainsFunc(ks, isUnowned) {
			rows = append(rows, i)
		}
	}
	return rows
}

// partitionGrid lists some partitions of one strategy.
func (v *view) partitionGrid(k int, rows []int) *output.Grid {
	g := &output.Grid{Columns: []output.Column{
		{Title: "PARTITION"}, {Title: "BEFORE"}, {Title: ""}, {Title: "AFTER"}, {Title: "MOVE"},
	}}
	for _, i := range rows {
		p := &v.partitions[k][i]
		row := []output.Cell{{Text: p.name}, v.nameCell(p.before), {}, v.afterCell(p), {Text: p.note, Style: output.Changed}}
		if p.moved() {
			row[1].Style = output.Bad
			row[2] = output.Cell{Text: "->", Style: output.Changed}
			row[3].Style = output.Good
		}
		g.Row(row...)
	}
	return g
}

func (v *view) nameCell(id string) output.Cell {
	if id == "" {
		return output.Unknown()
	}
	return output.Cell{Text: v.names.Show(id)}
}

// afterCell shows a partition's new owner, or why it has none.
func (v *view) afterCell(p *partitionRow) output.Cell {
	c := v.nameCell(p.after)
	if p.after == "" && p.reason != "" {
		c.Text += " (" + p.reason + ")"
	}
	return c
}
