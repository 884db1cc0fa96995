package page

import (
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/measure"
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/simulation"
)

// stepTable returns a table with a row for each column of the charts.
func stepTable(strategy string, columns []column) *output.Grid {
	table := &output.Grid{Caption: "Steps of " + strategy, Columns: []output.Column{{Title: "STEP"}, {Title: "EVENT"}}}
	steps := make([]measure.Step, len(columns))
	for i := range columns {
		c := &columns[i]
		number := grouped(c.from)
		if c.to > c.from {
			number += "–" + grouped(c.to)
		}
		table.Row(output.Cell{Text: number}, output.Cell{Text: c.event})

		// Balance cannot be judged while partitions wait for the next
		// cooperative round.
		own := verdict.Of(&c.metrics)
		own.Withheld = c.withheld
		step := &simulation.Step{Metrics: c.metrics, Rounds: c.rounds}
		steps[i] = measure.Step{Step: step, Own: own, Optimum: c.optimum}
	}

	table.AddFigures("MEMBERS", "", func(i int) output.Cell { return output.Figure(steps[i].Metrics.Members) })
	table.AddFigures("PARTITIONS", "partitions of topics that have a subscriber",
		func(i int) output.Cell { return output.Figure(steps[i].Metrics.Partitions) })
	for _, m := range measure.In(measure.Page) {
		help := strings.TrimSpace(m.Help + ". " + m.Detail)
		table.AddFigures(m.Title, help, func(i int) output.Cell { return withoutPraise(m.Cell(steps[i])) })
	}
	return table
}

// withoutPraise drops the style Good. Only a summary has it, because a good
// step may be part of an unsound run.
func withoutPraise(c output.Cell) output.Cell {
	if c.Style == output.Good {
		return c.In(output.Plain)
	}
	return c
}

// readouts returns the metrics shown beside a strategy's name. They show the
// last step of its table until the reader selects another.
func readouts(steps *tableView, limits *scale) (list []readout) {
	last := steps.Rows[len(steps.Rows)-1].Cells
	for _, title := range []string{"Unassigned", "Moves", "Excess", "Skew", "Optimum", "Max", "Min"} {
		if title == "Optimum" && !limits.optimum || title == "Unassigned" && !limits.unassigned {
			continue
		}
		k := slices.IndexFunc(steps.Columns, func(c columnView) bool { return c.Title == title })
		list = append(list, readout{Title: title, Column: k, Text: last[k].Text})
	}
	return list
}
