package demo

import (
	"fmt"
	"io"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/measure"
	"github.com/assignkit/assignkit/cli/internal/report/page"
	"github.com/assignkit/assignkit/internal/words"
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
			fmt.Sprintf("Charts begin after the first %s.", words.Count(s.dropped, "change")))
	}

	if completed == 0 {
		data.Tables = []output.Grid{s.table()}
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

// table returns the summary, with the figures that a terminal has no room for.
func (s *show) table() output.Grid {
	table := summary(s)
	table.Caption = "Strategies"
	table.AddFigures("VOLUNTARY", measure.VoluntaryHelp,
		func(i int) output.Cell { return output.Figure(s.sums[i].voluntary) })
	table.AddFigures("FORCED", measure.ForcedHelp, func(i int) output.Cell { return output.Figure(s.sums[i].forced) })
	table.AddFigures("WORST SKEW", "the highest skew of the stable group, including the start",
		func(i int) output.Cell { return output.Figure(s.sums[i].worstSkew) })
	table.AddFigures("UNTIL STABLE", "longest time from a change until every partition was consumed by its new owner",
		func(i int) output.Cell { return secondsCell(s.sums[i].took) })
	return *table
}
