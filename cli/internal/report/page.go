package report

import (
	"slices"

	"github.com/assignkit/assignkit/cli/internal/report/page"
	"github.com/assignkit/assignkit/simulation"
)

// SummaryTable lists each strategy's moves and balance.
func SummaryTable(results []*simulation.Result) page.Table {
	t := page.Table{Caption: "Strategies", Columns: []page.Column{
		{Title: "Strategy"},
		{Title: "Moves", Help: "Partitions that changed owner, voluntary and forced. In the summary: in all steps " +
			"after the start."},
		{Title: "Voluntary", Help: "Partitions moved although their owner could have kept them."},
		{Title: "Minimum", Help: "Fewest voluntary moves needed for the best possible balance; unknown for weighted " +
			"partitions."},
		{Title: "Excess", Help: "Voluntary moves above the minimum."},
		{Title: "Forced", Help: "Partitions moved because their owner left or unsubscribed."},
		{Title: "Placed", Help: "Partitions assigned that had no owner before."},
		{Title: "Rebalances", Help: "Number of rebalances."},
		{Title: "Worst max", Help: "The highest member load after any step, including the start."},
		{Title: "Worst skew", Help: "The highest skew after any step, including the start."},
		{Title: "Skew at the end"},
		{Title: "Regret at the end"},
		{Title: "Unassigned at the end"},
	}}
	takeover := slices.ContainsFunc(results, func(r *simulation.Result) bool { return len(r.Steps[0].Moved) > 0 })
	if takeover {
		t.Columns = slices.Insert(t.Columns, 1, page.Column{
			Title: "Moves at the start",
			Help:  "Partitions that move in step 0, when the strategy takes over the present assignment.",
		})
		t.Columns[2].Title = "Moves after the start"
	}
	for _, r := range results {
		sums, ever, last := Sum(r.Steps[1:]), Worst(r.Steps), &LastStep(r).Metrics
		excess := 0
		for i := range r.Steps[1:] {
			excess += r.Steps[i+1].Metrics.Excess
		}
		row := []page.Cell{page.Text(r.Strategy)}
		for _, n := range []int{sums.Moves(), sums.Voluntary, sums.VoluntaryMinimum, excess, sums.Forced, sums.Placed,
			sums.Rounds} {
			row = append(row, page.Number(float64(n)))
		}
		const minimum, over = 3, 4
		if slices.ContainsFunc(r.Steps, func(s simulation.Step) bool { return s.Metrics.Bound }) {
			row[minimum], row[over] = page.Unknown(), page.Unknown()
		} else {
			row[over].Mark = good(excess == 0)
		}
		regret := page.Number(last.Regret)
		if regret.Mark = good(last.Regret == 0 && last.Unassigned == 0); last.Bound && last.Regret > 0 {
			regret.Text, regret.Mark = "≤", page.Plain
		}
		unassigned := page.Number(float64(last.Unassigned))
		if last.Unassigned > 0 {
			unassigned.Mark = page.Bad
		}
		if takeover {
			row = slices.Insert(row, 1, page.Number(float64(len(r.Steps[0].Moved))))
		}
		t.Rows = append(t.Rows, append(row, page.Number(ever.Max), page.Number(ever.Skew), page.Number(last.Skew),
			regret, unassigned))
	}
	return t
}

func good(is bool) page.Mark {
	if is {
		return page.Good
	}
	return page.Bad
}
