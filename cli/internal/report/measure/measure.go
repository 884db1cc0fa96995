// Package measure defines the columns of a table of steps, for terminals, HTML
// reports and help texts. docs/reference/simulation.md defines the metrics.
package measure

import (
	"math"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/simulation"
)

// A Step is what a row of the table shows.
type Step struct {
	*simulation.Step
	Own     verdict.Verdict
	Optimum float64 // the skew of an optimal assignment, or NaN; only pages set it
}

// A Column is a column of the table of steps.
type Column struct {
	Title  string
	Help   string // a one-line explanation for the legend and the help text
	Detail string // sentences that a page adds to Help
	About  Aspect
	Shown  Place
	Cell   func(Step) output.Cell
}

// An Aspect groups related columns. They stay together when a table is split to
// fit the terminal.
type Aspect uint8

// The aspects.
const (
	Evenness Aspect = iota
	Moving
	Violations
)

// A Place is a set of outputs that show a column.
type Place uint8

// The outputs.
const (
	Always Place = 1 << iota // every table of steps on a terminal
	Wide                     // -o wide, if some value is not 0
	Page                     // --html
)

// Help texts of the columns that mean the same for one step and for a total.
// Other tables use them for their own columns.
const (
	MovesHelp     = "partitions that changed owner, voluntary and forced"
	VoluntaryHelp = "partitions moved although their owner could have kept them"
	MinimumHelp   = "fewest voluntary moves needed for the best possible balance"
	ExcessHelp    = "voluntary moves beyond those needed for the best possible balance"
	ForcedHelp    = "partitions moved because their owner left or unsubscribed"
	PlacedHelp    = "previously unowned partitions that got an owner"
	RoundsHelp    = "number of rebalances"
	TopicSkewHelp = "largest difference in partition count within one topic"
)

// Columns lists the columns in order.
var Columns = []Column{
	{Title: "MAX", About: Evenness, Shown: Always | Page,
		Help: "highest member load (partitions or weight, divided by capacity)",
		Cell: func(s Step) output.Cell { return output.Figure(s.Metrics.Max) }},
	{Title: "MIN", About: Evenness, Shown: Always | Page,
		Help: "lowest member load",
		Cell: func(s Step) output.Cell { return output.Figure(s.Metrics.Min) }},
	{Title: "MEAN", About: Evenness, Shown: Wide,
		Help: "mean member load",
		Cell: func(s Step) output.Cell { return output.Figure(s.Metrics.Mean) }},
	{Title: "SKEW", About: Evenness, Shown: Always | Page,
		Help: "highest minus lowest member load",
		Cell: func(s Step) output.Cell { return output.Figure(s.Metrics.Skew) }},
	{Title: "OPTIMUM", About: Evenness, Shown: Page,
		Help:   "the skew of the best balanced assignment",
		Detail: "It is unknown for weighted partitions, and for a strategy with its own aim or constraints.",
		Cell:   optimum},
	{Title: "OWN SKEW", About: Evenness, Shown: Wide,
		Help: "skew in the strategy's own weights and capacities",
		Cell: func(s Step) output.Cell { return output.Figure(s.Own.Skew) }},
	{Title: "CV", About: Evenness, Shown: Wide,
		Help: "standard deviation of the loads, divided by their mean",
		Cell: func(s Step) output.Cell { return output.Figure(s.Metrics.CV) }},
	{Title: "JAIN", About: Evenness, Shown: Wide,
		Help: "Jain's fairness index of the loads; 1 is perfectly even",
		Cell: func(s Step) output.Cell { return output.Figure(s.Metrics.Jain) }},
	{Title: "REGRET", About: Evenness, Shown: Always | Page,
		Help: "avoidable imbalance: sum of squared loads, minus the best sum",
		Detail: "It goes by what the strategy balances, within its constraints. ≤ marks a comparison with a lower " +
			"bound. A dash means no verdict: the optimum is not known, partitions are unassigned or withheld, " +
			"or constraints are broken.",
		Cell: func(s Step) output.Cell { return Regret(s.Own) }},
	{Title: "TOPIC SKEW", About: Evenness, Shown: Wide, Help: TopicSkewHelp,
		Cell: func(s Step) output.Cell { return output.Figure(s.Metrics.TopicSkew) }},
	{Title: "MOVES", About: Moving, Shown: Page, Help: MovesHelp,
		Cell: func(s Step) output.Cell { return output.Figure(s.Metrics.Voluntary + s.Metrics.Forced) }},
	{Title: "VOLUNTARY", About: Moving, Shown: Always | Page, Help: VoluntaryHelp,
		Cell: voluntary},
	{Title: "MINIMUM", About: Moving, Shown: Always | Page, Help: MinimumHelp,
		Detail: "It goes by the strategy's own balance. A dash means that it is not known.",
		Cell:   minimum},
	{Title: "EXCESS", About: Moving, Shown: Wide | Page, Help: ExcessHelp,
		Cell: excess},
	{Title: "FORCED", About: Moving, Shown: Always | Page, Help: ForcedHelp,
		Cell: func(s Step) output.Cell { return output.Figure(s.Metrics.Forced) }},
	{Title: "PLACED", About: Moving, Shown: Wide | Page, Help: PlacedHelp,
		Cell: func(s Step) output.Cell { return output.Figure(s.Metrics.Placed) }},
	{Title: "ROUNDS", About: Moving, Shown: Always | Page, Help: RoundsHelp,
		Cell: func(s Step) output.Cell { return output.Figure(s.Rounds) }},
	{Title: "UNASSIGNED", About: Violations, Shown: Wide | Page,
		Help:   "partitions of subscribed topics that have no owner",
		Detail: "Those that are withheld for the next round do not count.",
		Cell:   func(s Step) output.Cell { return output.Faults(s.Own.Unassigned) }},
	{Title: "VIOLATIONS", About: Violations, Shown: Wide,
		Help: "breaches of the strategy's own constraints",
		Cell: func(s Step) output.Cell { return output.Faults(s.Metrics.Policy.Violations) }},
	{Title: "SPLIT", About: Violations, Shown: Wide,
		Help: "units that should stay together, but have several owners",
		Cell: func(s Step) output.Cell { return output.Faults(s.Metrics.Policy.Split) }},
	{Title: "RACK MISSES", About: Violations, Shown: Wide,
		Help: "partitions with no replica in their owner's rack",
		Cell: func(s Step) output.Cell { return output.Figure(s.Metrics.RackMisses) }},
	{Title: "LEADER MISSES", About: Violations, Shown: Wide,
		Help: "partitions whose leader is outside their owner's rack",
		Cell: func(s Step) output.Cell { return output.Figure(s.Metrics.LeaderRackMisses) }},
	{Title: "MISPLACED", About: Violations, Shown: Wide,
		Help: "a draining member's partitions that another member could take",
		Cell: func(s Step) output.Cell { return output.Faults(s.Metrics.Misplaced) }},
}

// In returns the columns that any of the given outputs shows.
func In(place Place) (columns []Column) {
	for _, c := range Columns {
		if c.Shown&place != 0 {
			columns = append(columns, c)
		}
	}
	return columns
}

// Help describes an output's columns for a command's help.
func Help(place Place) string {
	var b strings.Builder
	for _, c := range In(place) {
		b.WriteString(output.ColumnHelp(c.Title, c.Help))
	}
	return b.String()
}

// Regret returns the cell for a verdict's regret.
func Regret(v verdict.Verdict) output.Cell {
	switch {
	case !v.HasRegret():
		return output.Unknown()
	case v.Even():
		return output.Figure(0).In(output.Good)
	case !v.Known:
		return output.Figure(v.Regret).AtMost().In(output.Changed)
	}
	return output.Figure(v.Regret).In(output.Changed)
}

func optimum(s Step) output.Cell {
	if math.IsNaN(s.Optimum) {
		return output.Unknown()
	}
	return output.Figure(s.Optimum)
}

func voluntary(s Step) output.Cell {
	if s.Own.Wasteful() {
		return output.Figure(s.Metrics.Voluntary).In(output.Changed)
	}
	return output.Figure(s.Metrics.Voluntary)
}

func minimum(s Step) output.Cell {
	if s.Own.Bound { // a lower bound must not pass for the minimum
		return output.Unknown()
	}
	return output.Figure(s.Own.VoluntaryMinimum)
}

func excess(s Step) output.Cell {
	switch {
	case !s.Own.HasExcess():
		return output.Unknown()
	case s.Own.Wasteful():
		return output.Figure(s.Own.Excess).In(output.Changed)
	}
	return output.Figure(s.Own.Excess)
}
