package demo

import (
	"fmt"
	"io"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/page"
	"github.com/assignkit/assignkit/simulation"
)

// writeHTML writes a report of the membership changes that all groups have
// completed.
func (s *show) writeHTML() error {
	if s.options.html == "" {
		return nil
	}

	// The demo may have ended before the last change was complete in every
	// group.
	completed := len(s.steps[0])
	for i := range s.steps {
		completed = min(completed, len(s.steps[i]))
	}

	data := &page.Data{Title: "Demo", Command: s.options.io.Command(), Facts: []string{
		"The members were real consumers on an in-memory cluster. Each step shows the assignment once the group was " +
			"stable after a change. A gap is the longest time that any partition went unprocessed.",
	}}
	if s.dropped > 0 {
		data.Facts = append(data.Facts,
			fmt.Sprintf("Charts begin after the first %s.", output.Count(s.dropped, "change")))
	}

	if completed == 0 {
		data.Tables = []page.Table{s.table()}
		data.Facts = append(data.Facts, "The demo ended before all groups had become stable.")
	} else {
		var results []*simulation.Result
		for i, g := range s.groups {
			results = append(results, &simulation.Result{Strategy: g.spec, Steps: s.steps[i][:completed]})
		}
		section, err := page.OfResults("", results, 0)
		if err != nil {
			return fmt.Errorf("--html: %w", err)
		}
		section.Summary = s.table()
		data.Add(section)
	}

	if err := output.WriteFile(s.options.html, func(w io.Writer) error { return page.Write(w, data) }); err != nil {
		return fmt.Errorf("--html: %w", err)
	}
	return nil
}

// table returns the summary table, with a row for each strategy.
func (s *show) table() page.Table {
	summary := page.Table{Caption: "Strategies", Columns: []page.Column{
		{Title: "Strategy"},
		{Title: "Changes", Help: "Changes after which the group became stable, not counting the start."},
		{Title: "Moves", Help: "Partitions that changed owner, voluntary and forced."},
		{Title: "Voluntary", Help: "Partitions moved although their owner could have kept them."},
		{Title: "Excess", Help: "Voluntary moves above the minimum."},
		{Title: "Forced", Help: "Partitions moved because their owner left or unsubscribed."},
		{Title: "Rebalances", Help: "Number of rebalances."},
		{Title: "Worst skew", Help: "The highest skew of the stable group, including the start."},
		{Title: "Longest gap, ms", Help: "The longest time that any partition went unprocessed after a join or leave."},
		{Title: "Killed, ms", Help: "The longest gap after a member was killed, including the session timeout."},
		{Title: "Longest until stable, ms",
			Help: "Time from a change until every partition was consumed by its new owner."},
		{Title: "Records"},
		{Title: "Repeated", Help: "Records processed again because a member died before committing them."},
	}}

	for i, g := range s.groups {
		sum := &s.sums[i]
		records, repeated := g.counts()
		row := []page.Cell{page.Text(g.spec)}
		for _, n := range []float64{
			float64(sum.changes), float64(sum.moved()), float64(sum.voluntary), float64(sum.excess),
			float64(sum.forced), float64(sum.rounds), sum.worstSkew,
			float64(sum.gap.Milliseconds()), float64(sum.killed.Milliseconds()), float64(sum.took.Milliseconds()),
			float64(records), float64(repeated),
		} {
			row = append(row, page.Number(n))
		}

		const excessColumn = 4
		switch {
		case sum.bound: // the excess of some change is unknown
			row[excessColumn] = page.Unknown()
		case sum.excess > 0:
			row[excessColumn].Mark = page.Bad
		default:
			row[excessColumn].Mark = page.Good
		}
		summary.Rows = append(summary.Rows, row)
	}
	return summary
}
