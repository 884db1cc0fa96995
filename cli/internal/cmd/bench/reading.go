package bench

import (
	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/internal/stats"
	"github.com/assignkit/assignkit/strategy"
)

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
