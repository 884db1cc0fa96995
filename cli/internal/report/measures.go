package report

import (
	"slices"

	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/measure"
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/simulation"
)

// measured returns a step with the verdict on it.
func measured(s *simulation.Step) measure.Step { return measure.Step{Step: s, Own: judge.OfStep(s)} }

// shownMeasures returns the columns named in titles, or the default columns if
// titles is nil. It adds OWN SKEW if that differs from SKEW, and UNASSIGNED,
// VIOLATIONS and SPLIT if they are not 0. For wide output, it adds every column
// that has a nonzero value.
func shownMeasures(results []*simulation.Result, titles []string, wide bool) []measure.Column {
	columns := slices.DeleteFunc(measure.In(measure.Always|measure.Wide), func(c measure.Column) bool {
		shown := c.Shown&measure.Always != 0
		if titles != nil {
			shown = slices.Contains(titles, c.Title)
		}
		switch c.Title {
		case "OWN SKEW":
			return !slices.ContainsFunc(results, hasOwnSkew)
		case "UNASSIGNED", "VIOLATIONS", "SPLIT":
			return absent(&c, results)
		}
		return !shown && (!wide || absent(&c, results))
	})

	// Unassigned partitions matter more than balance, so they come first.
	if i := slices.IndexFunc(columns, func(c measure.Column) bool { return c.Title == "UNASSIGNED" }); i > 0 {
		first := columns[i]
		first.About = columns[0].About
		columns = slices.Insert(slices.Delete(columns, i, i+1), 0, first)
	}
	return columns
}

// hasOwnSkew reports whether a strategy's own skew ever differs from the plain
// one.
func hasOwnSkew(r *simulation.Result) bool {
	return slices.ContainsFunc(r.Steps, func(s simulation.Step) bool {
		return output.Number(verdict.Of(&s.Metrics).Skew) != output.Number(s.Metrics.Skew)
	})
}

// absent reports whether a column shows 0, or no figure, in all steps.
func absent(c *measure.Column, results []*simulation.Result) bool {
	for _, r := range results {
		for i := range r.Steps {
			if cell := c.Cell(measured(&r.Steps[i])); cell.Text != "0" && cell.Kind != output.Missing {
				return false
			}
		}
	}
	return true
}
