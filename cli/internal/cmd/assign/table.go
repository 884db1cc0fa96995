package assign

import (
	"slices"
	"strconv"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// table formats one assignment as a table.
func (w *lineAssigner) table(where string, answer *strategy.Assignment, problem error) []byte {
	term := output.Terminal{Width: w.opts.io.Width, Color: w.opts.io.Color}
	var text []byte
	if w.answered > 1 {
		text = append(text, '\n')
	}
	text = term.Append(text, output.Bold, where)
	if problem != nil {
		text = append(text, ": "...)
		text = term.Append(text, output.Bad, output.Clean(problem.Error()))
		return append(text, '\n')
	}
	text = append(text, '\n')

	ids := make([]string, 0, len(answer.Members))
	for id := range answer.Members {
		ids = append(ids, id)
	}
	slices.SortFunc(ids, words.CompareNatural)
	names := output.ShortNames(ids, term.Width)
	if w.opts.format == output.Wide {
		names = output.FullNames()
		term.Width = 0
	}

	grid := output.Grid{Columns: []output.Column{
		{Title: "MEMBER"}, {Title: "#PARTITIONS", Right: true}, {Title: "ASSIGNMENT", Fold: true},
	}}
	for _, id := range ids {
		grid.Row(output.Cell{Text: names.Show(id)}, output.Cell{Text: strconv.Itoa(answer.Count(id))},
			output.Cell{Text: output.Partitions("", answer.Members[id])})
	}
	for _, u := range answer.Unassigned {
		grid.Row(output.Unknown(),
			output.Cell{Text: report.Reason(u), Style: output.Changed},
			output.Cell{Text: output.Clean(u.Topic) + ":" + strconv.Itoa(int(u.Partition))})
	}
	return grid.Append(text, term)
}
