package bench

import (
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/measure"
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/internal/stats"
	"github.com/assignkit/assignkit/strategy"
)

// A figure is one metric of a run, shown as a column and used in comparisons.
type figure struct {
	name  string // the metric's name in JSON and CSV output
	title string
	help  string // a one-line description, for the table legend and the help
	kind  kind
	// lower and higher say which values are better. Both may be false.
	lower, higher bool
	of            func(*bench.Total) float64
	text          func(float64) string // formats a value; nil selects output.Number
}

// kind determines when a metric's column is shown.
type kind uint8

const (
	always  kind = iota
	nonzero      // shown unless it is 0 in every row
	wide         // shown with -o wide, unless it is 0 in every row
	cost         // shown with --time
)

// docs/assignctl/compare-strategies.md describes the figures.
var figures = []figure{
	{name: "unassigned", title: "UNASSIGNED", help: "subscribed partitions without an owner, in the worst step",
		kind: nonzero, lower: true, of: func(t *bench.Total) float64 { return float64(t.Unassigned) }},
	{name: "policy_violations", title: "VIOLATIONS", help: "breaches of the strategy's own constraints (worst step)",
		kind: nonzero, lower: true, of: func(t *bench.Total) float64 { return float64(t.Policy.Violations) }},
	{name: "fallbacks", title: "FALLBACKS", help: "steps in which the strategy failed, and its fallback decided",
		kind: nonzero, lower: true, of: func(t *bench.Total) float64 { return float64(t.Fallbacks) }},
	{name: "steps", title: "STEPS", help: "steps, including the start, unless handled by another strategy", kind: wide,
		of: func(t *bench.Total) float64 { return float64(t.Steps) }},
	{name: "voluntary", title: "VOLUNTARY", help: measure.VoluntaryHelp,
		lower: true, of: func(t *bench.Total) float64 { return float64(t.Voluntary) }},
	{name: "voluntary_minimum", title: "MINIMUM", help: measure.MinimumHelp,
		kind: wide, of: func(t *bench.Total) float64 { return float64(t.VoluntaryMinimum) }},
	{name: "excess", title: "EXCESS", help: measure.ExcessHelp,
		lower: true, of: func(t *bench.Total) float64 { return float64(t.Excess) }},
	{name: "forced", title: "FORCED", help: measure.ForcedHelp, kind: wide,
		of: func(t *bench.Total) float64 { return float64(t.Forced) }},
	{name: "placed", title: "PLACED", help: measure.PlacedHelp, kind: wide,
		of: func(t *bench.Total) float64 { return float64(t.Placed) }},
	{name: "skew", title: "SKEW", help: "highest minus lowest member load, in the worst step", lower: true,
		of: func(t *bench.Total) float64 { return t.Skew }},
	{name: "regret_ratio", title: "REGRET %",
		help:  "imbalance, in % above the best sum of squared loads (worst step)",
		lower: true,
		of:    func(t *bench.Total) float64 { return t.RegretRatio },
		text:  func(x float64) string { return output.Number(100 * x) }},
	{name: "max", title: "MAX", help: "highest member load in any step", kind: wide, lower: true,
		of: func(t *bench.Total) float64 { return t.Max }},
	{name: "min", title: "MIN", help: "lowest member load in any step", kind: wide, higher: true,
		of: func(t *bench.Total) float64 { return t.Min }},
	{name: "cv", title: "CV", help: "coefficient of variation of the loads, in the worst step", kind: wide, lower: true,
		of: func(t *bench.Total) float64 { return t.CV }},
	{name: "regret", title: "REGRET", help: "sum of squared loads minus its optimum, in the worst step", kind: wide,
		lower: true, of: func(t *bench.Total) float64 { return t.Regret }},
	{name: "topic_skew", title: "TOPIC SKEW", help: measure.TopicSkewHelp, kind: wide, lower: true,
		of: func(t *bench.Total) float64 { return float64(t.TopicSkew) }},
	{name: "rounds", title: "ROUNDS", help: measure.RoundsHelp, lower: true,
		of: func(t *bench.Total) float64 { return float64(t.Rounds) }},
	{name: "follow_ups", title: "FOLLOW-UPS", help: "extra rebalances needed to assign withheld partitions",
		kind: wide, lower: true, of: func(t *bench.Total) float64 { return float64(t.FollowUps) }},
	{name: "disturbed", title: "DISTURBED", help: "times that an owner of partitions gained or lost any",
		lower: true, of: func(t *bench.Total) float64 { return float64(t.Disturbed) }},
	{name: "rack_misses", title: "RACK MISSES", help: "partitions with no replica in their owner's rack (worst step)",
		kind: nonzero, lower: true, of: func(t *bench.Total) float64 { return float64(t.RackMisses) }},
	{name: "leader_rack_misses", title: "LEADER MISSES", help: "partitions led outside their owner's rack (worst step)",
		kind: wide, lower: true, of: func(t *bench.Total) float64 { return float64(t.LeaderRackMisses) }},
	{name: "misplaced", title: "MISPLACED", help: "partitions on a draining member, in the worst step", kind: wide,
		lower: true, of: func(t *bench.Total) float64 { return float64(t.Misplaced) }},
	{name: "stopped", title: "STOPPED", help: "steps in which a work budget ran out, or a function never settled",
		kind: wide, lower: true, of: func(t *bench.Total) float64 { return float64(t.Stopped) }},
	{name: "ns", title: "TIME", help: "time spent in the strategy, over all steps", kind: cost, lower: true,
		of: func(t *bench.Total) float64 { return float64(t.Nanoseconds) }, text: duration},
	{name: "allocs", title: "ALLOCS", help: "memory allocations by the strategy", kind: cost, lower: true,
		of: func(t *bench.Total) float64 { return float64(t.Allocs) }, text: scaled},
	{name: "bytes", title: "BYTES", help: "bytes allocated by the strategy", kind: cost, lower: true,
		of: func(t *bench.Total) float64 { return float64(t.Bytes) }, text: scaled},
}

// explain returns the part of the command's help that describes the metrics.
func explain() string {
	var b strings.Builder
	section := func(k kind) {
		for _, f := range figures {
			if f.kind == k {
				b.WriteString(output.ColumnHelp(f.title, f.help))
			}
		}
	}
	section(always)
	b.WriteString("\nThese columns appear unless they are 0 in every row:\n\n")
	section(nonzero)
	b.WriteString("\n-o wide adds these columns, unless they are 0 in every row:\n\n")
	section(wide)
	b.WriteString("\n--time adds these columns:\n\n")
	section(cost)
	return b.String()
}

// legend explains the columns of the summary and of the workload tables.
func legend() output.Legend {
	l := output.Legend{
		"RUNS":       "workloads times seeds",
		"EVEN":       "runs with everything assigned and the best possible balance in every step",
		"NO EXCESS":  "runs with everything assigned and without excess moves",
		"NO VERDICT": "runs in which the strategy's own optimum is not always known",

		"MAX UNASSIGNED": "most partitions without an owner in one step of any run",
		"MAX VIOLATIONS": "most breaches of its own constraints in one step of any run",
	}
	for _, f := range figures {
		l[f.title] = f.help
	}
	return l
}

func (f *figure) format(x float64) string {
	if f.text != nil {
		return f.text(x)
	}
	return output.Number(x)
}

// cell returns the cell for a value. That of a ratio is in percent, like its text.
func (f *figure) cell(x float64) output.Cell {
	c := output.Formatted(f.format(x), x)
	if f.name == "regret_ratio" {
		c.Value *= 100
	}
	return c
}

func duration(ns float64) string {
	d := time.Duration(ns)
	switch {
	case d >= 10*time.Second:
		return d.Round(100 * time.Millisecond).String()
	case d >= 10*time.Millisecond:
		return d.Round(100 * time.Microsecond).String()
	}
	return d.Round(100 * time.Nanosecond).String()
}

func scaled(x float64) string {
	switch {
	case x >= 1e9:
		return output.Number(x/1e9) + "G"
	case x >= 1e6:
		return output.Number(x/1e6) + "M"
	case x >= 1e4:
		return output.Number(x/1e3) + "k"
	}
	return output.Number(x)
}

// worst returns the largest value, or the smallest if higher values are better.
func (f *figure) worst(list []float64) float64 {
	if f.higher {
		return slices.Min(list)
	}
	return slices.Max(list)
}

// verdictOf returns the verdict on a run.
func verdictOf(t *bench.Total) verdict.Verdict {
	return verdict.Of(&strategy.Metrics{
		Unassigned: t.Unassigned - t.Intended,
		Max:        t.Max, Min: t.Min, Skew: t.Skew, Regret: t.Regret, RegretRatio: t.RegretRatio,
		VoluntaryMinimum: t.VoluntaryMinimum, Excess: t.Excess, Bound: t.Bound, Policy: t.Policy,
	})
}

// own returns a figure as tables show it. One that depends on the optimum is in
// the strategy's own terms, and may be unknown. Partitions that stay unread as
// intended do not count as unassigned.
func (f *figure) own(t *bench.Total) (x float64, known bool) {
	v := verdictOf(t)
	switch f.name {
	case "unassigned":
		return float64(v.Unassigned), true
	case "regret":
		return v.Regret, v.HasRegret()
	case "regret_ratio":
		return v.RegretRatio, v.HasRegret()
	case "voluntary_minimum":
		return float64(v.VoluntaryMinimum), !v.Bound
	case "excess":
		return float64(v.Excess), v.HasExcess()
	}
	return f.of(t), true
}

// A reading is a figure over the seeds of a row, for a table or a page.
type reading struct {
	figure        *figure
	median, worst float64
	unknown       bool // for at least one seed
	atMost        bool // the values are upper bounds
	unsound       bool // for at least one seed; see [verdict.Verdict.Sound]
	unranked      bool // the figure gets [unrankedMark]
}

// unrankedMark precedes the excess of a strategy that is not known to have kept
// the best balance. The worse its balance, the more moves count as needed, so
// its excess can be lower although it moves more.
const unrankedMark = "*"

// unrankedNotes explains [unrankedMark] if one of the rows has it.
func unrankedNotes(rows []*row) []string {
	excess := &figure{name: "excess"}
	for _, r := range rows {
		if x := r.read(excess); x.unranked && !x.unknown {
			return []string{`"*": EXCESS does not rank this strategy, which is not known to have stayed balanced. ` +
				"Imbalance can lower EXCESS, so compare VOLUNTARY and SKEW."}
		}
	}
	return nil
}

func (r *row) read(f *figure) reading {
	out := reading{figure: f}
	list := make([]float64, len(r.totals))
	for i := range r.totals {
		x, known := f.own(&r.totals[i])
		v := verdictOf(&r.totals[i])
		list[i] = x
		out.unknown = out.unknown || !known
		out.atMost = out.atMost || v.Plain && v.Bound && (f.name == "regret" || f.name == "regret_ratio")
		out.unsound = out.unsound || !v.Sound()
		out.unranked = out.unranked || f.name == "excess" && !v.Even()
	}
	out.median, out.worst = stats.Median(list), f.worst(list)
	return out
}

// cells returns the cells for a figure's median and worst value.
func (r *row) cells(f *figure) (median, worst output.Cell) {
	read := r.read(f)
	return read.cell(read.median), read.cell(read.worst)
}

func (r *reading) cell(x float64) output.Cell {
	if r.unknown {
		return output.Unknown()
	}

	c := r.figure.cell(x).In(r.style(x))
	if r.atMost && r.worst > 0 {
		c = c.AtMost()
	}
	if r.unranked {
		c.Text = unrankedMark + c.Text
	}
	return c
}

// style returns the colour of the median or the worst value.
func (r *reading) style(x float64) output.Style {
	switch r.figure.name {
	case "regret", "regret_ratio", "excess":
		if x > 0 {
			return output.Changed
		}
		if !r.unsound && !r.unranked {
			return output.Good
		}
	case "unassigned", "policy_violations", "misplaced", "stopped":
		if x > 0 {
			return output.Bad
		}
	}
	return output.Plain
}
