package bench

import (
	"slices"

	"github.com/assignkit/assignkit/bench"
)

// ownFigures replace the plain figures in a comparison of two results whose
// policy has a known optimum.
var ownFigures = []struct {
	figure
	known    func(*bench.Total) bool
	replaces []string
}{
	{
		figure{name: "policy_regret", title: "OWN REGRET", lower: true,
			of: func(t *bench.Total) float64 { return t.Policy.Regret }},
		func(t *bench.Total) bool { return t.Policy.Known },
		[]string{"regret", "regret_ratio"},
	},
	{
		figure{name: "policy_excess", title: "OWN EXCESS", lower: true,
			of: func(t *bench.Total) float64 { return float64(t.Policy.Excess) }},
		func(t *bench.Total) bool { return t.Policy.Known && !t.Policy.Bound },
		[]string{"excess"},
	},
}

// allFigures returns every figure that a comparison may use.
func allFigures() []figure {
	all := slices.Clone(figures)
	for _, own := range ownFigures {
		all = append(all, own.figure)
	}
	return all
}

// differences compares two results of one workload and strategy, seed by seed.
func differences(was, is []bench.Total) (list []difference) {
	compared, replaced := comparedFigures(slices.Concat(was, is))
	lessSound := false
	for i := range was {
		lessSound = lessSound || is[i].Unassigned > max(0, was[i].Unassigned) ||
			is[i].Policy.Violations > max(0, was[i].Policy.Violations) || is[i].Fallbacks > max(0, was[i].Fallbacks)
	}
	for i := range compared {
		f := &compared[i]
		before := f.values(was)
		d := f.compare(before, f.values(is))
		if d == nil || slices.Contains(before, notSaved) {
			continue
		}
		if slices.Contains(replaced, f.name) || lessSound && d.Verdict == better {
			d.Verdict = other
		}
		list = append(list, *d)
	}
	return list
}

// comparedFigures returns the figures to compare, and the names of those that
// get no verdict because one of [ownFigures] does.
func comparedFigures(totals []bench.Total) (compared []figure, replaced []string) {
	compared = slices.Clone(figures)
	for _, own := range ownFigures {
		if !slices.ContainsFunc(totals, func(t bench.Total) bool { return !own.known(&t) }) {
			compared = append(compared, own.figure)
			replaced = append(replaced, own.replaces...)
		}
	}
	return compared, replaced
}

func (f *figure) values(totals []bench.Total) []float64 {
	list := make([]float64, len(totals))
	for i := range totals {
		list[i] = f.of(&totals[i])
	}
	return list
}
