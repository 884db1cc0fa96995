package demo

import (
	"fmt"
	"io"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/page"
	"github.com/assignkit/assignkit/simulation"
)

// writeHTML writes the page: the changes that are over in all groups.
func (s *show) writeHTML() error {
	if s.options.html == "" {
		return nil
	}
	whole := len(s.steps[0])
	for i := range s.steps {
		whole = min(whole, len(s.steps[i]))
	}
	d := &page.Data{Title: "Demo", Command: s.options.io.Command(), Facts: []string{
		"Members were real consumers on a cluster in one process: what they had, when all were at rest after each change. A gap is the longest time in which no record of some partition was processed.",
	}}
	if s.dropped > 0 {
		d.Facts = append(d.Facts, fmt.Sprintf("Charts begin after the first %s.", output.Count(s.dropped, "change")))
	}
	if whole == 0 {
		d.Tables = []page.Table{s.table()}
		d.Facts = append(d.Facts, "It ended before all groups were at rest for the first time.")
	} else {
		var results []*simulation.Result
		for i, g := range s.groups {
			results = append(results, &simulation.Result{Strategy: g.spec, Steps: s.steps[i][:whole]})
		}
		c, err := page.OfResults("", results)
		if err != nil {
			return fmt.Errorf("--html: %w", err)
		}
		c.Summary = s.table()
		d.Add(c)
	}
	if err := output.WriteFile(s.options.html, func(w io.Writer) error { return page.Write(w, d) }); err != nil {
		return fmt.Errorf("--html: %w", err)
	}
	return nil
}

// table has a row for each strategy.
func (s *show) table() page.Table {
	t := page.Table{Caption: "Strategies", Columns: []page.Column{
		{Title: "Strategy"},
		{Title: "Changes", Help: "Those after which the group was at rest, without the start."},
		{Title: "Moves", Help: "Partitions that changed owner, voluntary and forced."},
		{Title: "Voluntary", Help: "Partitions that move although their owner could keep them."},
		{Title: "Excess", Help: "Voluntary moves above the minimum."},
		{Title: "Forced", Help: "Partitions whose owner is gone or no longer wants them."},
		{Title: "Rebalances", Help: "How many it takes."},
		{Title: "Worst skew", Help: "The largest skew when the group was at rest, after the start as well."},
		{Title: "Longest gap, ms", Help: "The longest time in which no record of some partition was processed, after joins and leaves."},
		{Title: "Killed, ms", Help: "The same after a member was killed, which the group hears of by its silence."},
		{Title: "Longest until rest, ms", Help: "From a change until all partitions were read by who is to have them."},
		{Title: "Records"},
		{Title: "Repeated", Help: "Records that were processed before, by a member that died before it committed them."},
	}}
	for i, g := range s.groups {
		sum := &s.sums[i]
		records, repeated := g.counts()
		row := []page.Cell{page.Text(g.spec)}
		for _, n := range []float64{
			float64(sum.changes), float64(sum.moved()), float64(sum.voluntary), float64(sum.excess), float64(sum.forced), float64(sum.rounds), sum.worstSkew,
			float64(sum.gap.Milliseconds()), float64(sum.killed.Milliseconds()), float64(sum.took.Milliseconds()), float64(records), float64(repeated),
		} {
			row = append(row, page.Number(n))
		}
		const over = 4
		switch {
		case sum.bound:
			row[over] = page.Unknown()
		case sum.excess > 0:
			row[over].Mark = page.Bad
		default:
			row[over].Mark = page.Good
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}
