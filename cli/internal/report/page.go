package report

import (
	"slices"

	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/report/page"
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/simulation"
)

// SummaryTable lists each strategy's moves and balance.
func SummaryTable(results []*simulation.Result) page.Table {
	table := page.Table{Caption: "Strategies", Columns: []page.Column{
		{Title: "Strategy"},
		{Title: "Moves", Help: "Partitions that changed owner, voluntary and forced. In the summary: in all steps " +
			"after the start."},
		{Title: "Voluntary", Help: "Partitions moved although their owner could have kept them."},
		{Title: "Minimum", Help: "Fewest voluntary moves for the strategy's own best balance, if known."},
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

	// Moves in step 0 are the cost of switching to a strategy, not of running
	// it, so they get their own column.
	takeover := slices.ContainsFunc(results, func(r *simulation.Result) bool { return len(r.Steps[0].Moved) > 0 })
	if takeover {
		table.Columns = slices.Insert(table.Columns, 1, page.Column{
			Title: "Moves at the start",
			Help:  "Partitions that move in step 0, when the strategy takes over the present assignment.",
		})
		table.Columns[2].Title = "Moves after the start"
	}

	for _, r := range results {
		row := summaryRow(r)
		if takeover {
			row = slices.Insert(row, 1, page.Number(float64(len(r.Steps[0].Moved))))
		}
		table.Rows = append(table.Rows, row)
	}

	addFaults(&table, results,
		page.Column{Title: "Worst unassigned", Help: "The most unassigned partitions in any step."},
		func(v verdict.Verdict) int { return v.Unassigned })
	addFaults(&table, results, page.Column{Title: "Violations", Help: "Breaches of the strategy's own constraints."},
		func(v verdict.Verdict) int { return v.Violations })
	return table
}

func summaryRow(r *simulation.Result) []page.Cell {
	sums := Sum(r.Steps[1:])
	ever := judge.Sum(r.Steps)
	last := &LastStep(r).Metrics
	whole := judge.OfSteps(r.Steps)
	moves := judge.OfSteps(r.Steps[1:])
	end := judge.OfStep(LastStep(r))
	count := func(n int) page.Cell { return page.Number(float64(n)) }
	minimum, excess := page.Unknown(), page.Unknown()
	if !whole.Bound {
		minimum = count(moves.VoluntaryMinimum)
	}
	if whole.HasExcess() {
		excess = count(moves.Excess)
		excess.Mark = mark(whole.Sound() && moves.Frugal(), moves.Wasteful())
	}
	regret := page.Regret(end)
	regret.Mark = mark(whole.Sound() && end.Even(), end.HasRegret() && end.Known && !end.Even())
	return []page.Cell{
		page.Text(r.Strategy), count(sums.Moves()), count(sums.Voluntary), minimum, excess, count(sums.Forced),
		count(sums.Placed), count(sums.Rounds), page.Number(ever.Max), page.Number(ever.Skew), page.Number(last.Skew),
		regret, faultCell(end.Unassigned),
	}
}

// addFaults adds a column, unless it is 0 for every result.
func addFaults(t *page.Table, results []*simulation.Result, c page.Column, of func(verdict.Verdict) int) {
	if !slices.ContainsFunc(results, func(r *simulation.Result) bool { return of(judge.OfSteps(r.Steps)) > 0 }) {
		return
	}
	t.Columns = append(t.Columns, c)
	for i, r := range results {
		t.Rows[i] = append(t.Rows[i], faultCell(of(judge.OfSteps(r.Steps))))
	}
}

func faultCell(n int) page.Cell {
	c := page.Number(float64(n))
	c.Mark = mark(false, n > 0)
	return c
}

func mark(good, bad bool) page.Mark {
	switch {
	case good:
		return page.Good
	case bad:
		return page.Bad
	}
	return page.Plain
}
