package report

import (
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/simulation"
)

// An aspect groups related columns. They stay together when a table is split to
// fit the terminal.
type aspect uint8

const (
	evenness aspect = iota
	moving
	violations
)

// A measure is a column of the table of steps.
type measure struct {
	title string
	help  string // a one-line explanation for the legend and the help text
	about aspect
	wide  bool // shown only in wide output, and only if some value is not 0
	cell  func(*simulation.Step) output.Cell
}

// Help texts of the measures that mean the same for one step and for a total.
// Other commands use them for their own columns.
const (
	VoluntaryHelp = "partitions moved although their owner could have kept them"
	MinimumHelp   = "fewest voluntary moves needed for the best possible balance"
	ExcessHelp    = "voluntary moves beyond those needed for the best possible balance"
	ForcedHelp    = "partitions moved because their owner left or unsubscribed"
	PlacedHelp    = "previously unowned partitions that got an owner"
	RoundsHelp    = "number of rebalances"
	TopicSkewHelp = "largest difference in partition count within one topic"
)

// measures lists the columns. docs/reference/simulation.md defines them.
var measures = []measure{
	{"MAX", "highest member load (partitions or weight, divided by capacity)", evenness, false,
		number(func(s *simulation.Step) float64 { return s.Metrics.Max })},
	{"MIN", "lowest member load", evenness, false, number(func(s *simulation.Step) float64 { return s.Metrics.Min })},
	{"MEAN", "mean member load", evenness, true, number(func(s *simulation.Step) float64 { return s.Metrics.Mean })},
	{"SKEW", "highest minus lowest member load", evenness, false,
		number(func(s *simulation.Step) float64 { return s.Metrics.Skew })},
	{"OWN SKEW", "skew in the strategy's own weights and capacities", evenness, true,
		number(func(s *simulation.Step) float64 { return verdict.Of(&s.Metrics).Skew })},
	{"CV", "standard deviation of the loads, divided by their mean", evenness, true,
		number(func(s *simulation.Step) float64 { return s.Metrics.CV })},
	{"JAIN", "Jain's fairness index of the loads; 1 is perfectly even", evenness, true,
		number(func(s *simulation.Step) float64 { return s.Metrics.Jain })},
	{"REGRET", "avoidable imbalance: sum of squared loads, minus the best sum", evenness, false, regret},
	{"TOPIC SKEW", TopicSkewHelp, evenness, true, count(func(s *simulation.Step) int { return s.Metrics.TopicSkew })},
	{"VOLUNTARY", VoluntaryHelp, moving, false, voluntary},
	{"MINIMUM", MinimumHelp, moving, false, minimum},
	{"EXCESS", ExcessHelp, moving, true, excess},
	{"FORCED", ForcedHelp, moving, false, count(func(s *simulation.Step) int { return s.Metrics.Forced })},
	{"PLACED", PlacedHelp, moving, true, count(func(s *simulation.Step) int { return s.Metrics.Placed })},
	{"ROUNDS", RoundsHelp, moving, false, count(func(s *simulation.Step) int { return s.Rounds })},
	{"UNASSIGNED", "partitions of subscribed topics that have no owner", violations,
		true, badCount(func(s *simulation.Step) int { return judge.OfStep(s).Unassigned })},
	{"VIOLATIONS", "breaches of the strategy's own constraints", violations, true,
		badCount(func(s *simulation.Step) int { return s.Metrics.Policy.Violations })},
	{"SPLIT", "units that should stay together, but have several owners", violations, true,
		badCount(func(s *simulation.Step) int { return s.Metrics.Policy.Split })},
	{"RACK MISSES", "partitions with no replica in their owner's rack", violations, true,
		count(func(s *simulation.Step) int { return s.Metrics.RackMisses })},
	{"LEADER MISSES", "partitions whose leader is outside their owner's rack", violations, true,
		count(func(s *simulation.Step) int { return s.Metrics.LeaderRackMisses })},
	{"MISPLACED", "a draining member's partitions that another member could take", violations, true,
		badCount(func(s *simulation.Step) int { return s.Metrics.Misplaced })},
}

// MeasureHelp returns help text for the columns that a table of steps always has.
// If wide is true, it describes the others instead.
func MeasureHelp(wide bool) string {
	var b strings.Builder
	for _, m := range measures {
		if m.wide == wide {
			b.WriteString(output.ColumnHelp(m.title, m.help))
		}
	}
	return b.String()
}

// Legend explains the metric columns of a table.
func Legend() output.Legend {
	const lag = "highest and lowest total lag of a member"
	legend := output.Legend{"MAX-LAG": lag, "MIN-LAG": lag}
	for _, m := range measures {
		legend[m.title] = m.help
	}
	return legend
}

// shownMeasures returns the columns named in titles, or the default columns if
// titles is nil. It adds OWN SKEW if that differs from SKEW, and UNASSIGNED,
// VIOLATIONS and SPLIT if they are not 0. For wide output, it adds every column
// that has a nonzero value.
func shownMeasures(results []*simulation.Result, titles []string, wide bool) []measure {
	columns := slices.DeleteFunc(slices.Clone(measures), func(m measure) bool {
		shown := !m.wide
		if titles != nil {
			shown = slices.Contains(titles, m.title)
		}
		switch m.title {
		case "OWN SKEW":
			return !slices.ContainsFunc(results, hasOwnSkew)
		case "UNASSIGNED", "VIOLATIONS", "SPLIT":
			return m.absent(results)
		}
		return !shown && (!wide || m.absent(results))
	})
	// Unassigned partitions matter more than balance, so they come first.
	if i := slices.IndexFunc(columns, func(m measure) bool { return m.title == "UNASSIGNED" }); i > 0 {
		first := columns[i]
		first.about = columns[0].about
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

// absent reports whether the column's value is 0 in all steps.
func (m *measure) absent(results []*simulation.Result) bool {
	for _, r := range results {
		for i := range r.Steps {
			if text := m.cell(&r.Steps[i]).Text; text != "0" && text != unknown {
				return false
			}
		}
	}
	return true
}

// unknown is the placeholder for an unknown number.
const unknown = "-"

func number(f func(*simulation.Step) float64) func(*simulation.Step) output.Cell {
	return func(s *simulation.Step) output.Cell { return output.Cell{Text: output.Number(f(s))} }
}

func count(f func(*simulation.Step) int) func(*simulation.Step) output.Cell {
	return func(s *simulation.Step) output.Cell { return output.Cell{Text: strconv.Itoa(f(s))} }
}

// badCount returns a function that formats a count, and highlights the count
// unless it is 0.
func badCount(f func(*simulation.Step) int) func(*simulation.Step) output.Cell {
	return func(s *simulation.Step) output.Cell {
		c := count(f)(s)
		if f(s) > 0 {
			c.Style = output.Bad
		}
		return c
	}
}

func minimum(s *simulation.Step) output.Cell {
	v := judge.OfStep(s)
	return countIf(!v.Bound, v.VoluntaryMinimum)
}

func excess(s *simulation.Step) output.Cell {
	v := judge.OfStep(s)
	return countIf(v.HasExcess(), v.Excess)
}

// countIf formats a count that depends on an optimum, which may be unknown.
func countIf(known bool, n int) output.Cell {
	if !known {
		return output.Cell{Text: unknown, Style: output.Faint}
	}
	return output.Cell{Text: strconv.Itoa(n)}
}

func regret(s *simulation.Step) output.Cell {
	v := judge.OfStep(s)
	text := output.Number(v.Regret)
	switch {
	case !v.HasRegret():
		return output.Cell{Text: unknown, Style: output.Faint}
	case v.Even():
		return output.Cell{Text: "0", Style: output.Good}
	case !v.Known:
		text = "<=" + text
	}
	return output.Cell{Text: text, Style: output.Changed}
}

func voluntary(s *simulation.Step) output.Cell {
	c := output.Cell{Text: strconv.Itoa(s.Metrics.Voluntary)}
	if verdict.Of(&s.Metrics).Wasteful() {
		c.Style = output.Changed
	}
	return c
}
