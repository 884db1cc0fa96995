package bench

import (
	"cmp"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/stats"
	"github.com/assignkit/assignkit/internal/words"
)

// A standing is what the headline knows about all runs of one strategy.
type standing struct {
	strategy     string
	moves        float64 // voluntary moves, as the first table shows them
	rounds       float64 // likewise
	skew         float64 // in the worst step of any run
	ownAim       bool    // balance goes by the strategy's own aim or constraints
	missed, runs int     // the runs that are known to miss the best balance, and all
	unknown      string  // why some run has no verdict on its balance, or ""
	excluded     string  // what keeps the strategy out of any ranking, or ""
}

func (s standing) uneven() bool { return s.missed > 0 }

func (s standing) balanced() bool { return !s.uneven() && s.unknown == "" }

// isEvener reports whether s has the lower skew, as far as the printed figures show.
func (s standing) isEvener(than standing) bool {
	return s.skew < than.skew && output.Number(s.skew) != output.Number(than.skew)
}

// standings returns a standing for each strategy, with the fewest moves first.
// The lower skew breaks a tie.
func (t *tables) standings() (list []standing) {
	for _, sum := range t.sums() {
		var totals []bench.Total
		for _, r := range t.rowsOf(sum.strategy) {
			totals = append(totals, r.totals...)
		}
		s := newStanding(sum.strategy, totals)
		if len(t.suite.Workloads) > 1 {
			s.moves, s.rounds = float64(sum.voluntary), float64(sum.rounds)
		}
		s.excluded = t.whyExcluded(sum.strategy, totals)
		s.unknown = t.whyUnknown(sum.strategy)
		list = append(list, s)
	}
	slices.SortStableFunc(list, func(a, b standing) int {
		return cmp.Or(cmp.Compare(a.moves, b.moves), cmp.Compare(a.skew, b.skew))
	})
	return list
}

// newStanding returns a standing with the medians of moves and rounds.
func newStanding(spec string, totals []bench.Total) standing {
	s := standing{strategy: spec, runs: len(totals)}
	var moves, rounds []float64
	for i := range totals {
		v := verdictOf(&totals[i])
		moves = append(moves, float64(totals[i].Voluntary))
		rounds = append(rounds, float64(totals[i].Rounds))
		s.skew = max(s.skew, totals[i].Skew)
		s.ownAim = s.ownAim || !v.Plain
		s.missed += oneIf(v.Known && !v.Even())
	}
	s.moves, s.rounds = stats.Median(moves), stats.Median(rounds)
	return s
}

// whyExcluded says why a strategy's figures allow no ranking, or returns "".
func (t *tables) whyExcluded(strategy string, totals []bench.Total) string {
	if t.fails[strategy] {
		return "failed an assertion"
	}
	if faults := t.faults(strategy); faults != nil {
		return t.describe(faults)
	}
	if !slices.ContainsFunc(totals, func(t bench.Total) bool { return t.Max > 0 }) {
		return "had no load to balance in " + t.scope(t.workloadsBut(nil))
	}

	// Assertions, if there are any, say which constraints matter.
	return textIf(len(t.fails) == 0, t.ignoredPolicies(strategy))
}

// faults returns what keeps a strategy out of the ranking in some workloads.
func (t *tables) faults(strategy string) []finding {
	// One figure for all workloads lets them share a finding.
	var most int
	var reasons []string
	for _, r := range t.rowsOf(strategy) {
		most = max(most, r.sum().unassigned)
		reasons = append(reasons, r.reasons...)
	}
	unassigned := "left up to " + words.Count(most, "partition") + " unassigned"
	unassigned += textIf(reasons != nil, " ("+strings.Join(distinct(reasons), ", ")+")")

	return t.findings(strategy, func(r *row) string {
		var causes []string
		if len(r.missingInputs) > 0 {
			causes = append(causes, "ran without "+enumerate(distinct(r.missingInputs)))
		}
		if slices.ContainsFunc(r.totals, func(t bench.Total) bool { return t.Fallbacks > 0 }) {
			causes = append(causes, "left steps to its fallback")
		}
		if r.sum().unassigned > 0 {
			causes = append(causes, unassigned)
		}
		if r.sum().violations > 0 {
			causes = append(causes, "broke its own constraints")
		}
		return enumerate(causes)
	})
}

func distinct(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

// whyUnknown says why some runs of a strategy have no verdict on their balance,
// or returns "". It names the workloads unless the cause holds in all.
func (t *tables) whyUnknown(strategy string) string {
	list := t.findings(strategy, func(r *row) string {
		for i := range r.totals {
			if v := verdictOf(&r.totals[i]); !v.Known {
				return v.WhyUnknown()
			}
		}
		return ""
	})
	if len(list) == 1 && len(list[0].workloads) == len(t.suite.Workloads) {
		return list[0].text
	}
	return t.describe(list)
}

// ignoredPolicies says that a strategy has no constraints although others do,
// or returns "". It would look better only because it solves an easier problem.
func (t *tables) ignoredPolicies(strategy string) string {
	var policies []string
	for _, r := range t.rows {
		if slices.ContainsFunc(r.totals, isConstrained) && !slices.Contains(policies, r.strategy) {
			policies = append(policies, r.strategy)
		}
	}

	if policies == nil || slices.Contains(policies, strategy) {
		return ""
	}
	return "ignores the constraints of " + enumerate(policies)
}

// isConstrained reports whether a run had constraints. A plugin may leave
// partitions unread as intended without stating any.
func isConstrained(t bench.Total) bool { return t.Policy.Constrained || t.Intended > 0 }

// A finding is something that a strategy did, and the workloads in which it did.
type finding struct {
	text      string
	workloads []string
}

// findings merges what find says about each row of a strategy, unless that is
// "".
func (t *tables) findings(strategy string, find func(*row) string) (list []finding) {
	for _, r := range t.rowsOf(strategy) {
		text := find(r)
		switch i := slices.IndexFunc(list, func(f finding) bool { return f.text == text }); {
		case i >= 0:
			list[i].workloads = append(list[i].workloads, r.workload)
		case text != "":
			list = append(list, finding{text, []string{r.workload}})
		}
	}
	return list
}

// describe joins findings, each with its workloads.
func (t *tables) describe(list []finding) string {
	var parts []string
	for _, f := range list {
		parts = append(parts, f.text+" in "+t.scope(f.workloads))
	}
	return strings.Join(parts, ", and ")
}

// scope names some of the suite's workloads, or the others if those are few.
func (t *tables) scope(workloads []string) string {
	others := t.workloadsBut(workloads)
	switch {
	case len(others) >= len(workloads)/2:
		return enumerate(workloads)
	case others == nil:
		return "every workload"
	}
	return "every workload but " + enumerate(others)
}

// workloadsBut names the suite's workloads, except the given ones.
func (t *tables) workloadsBut(omitted []string) (names []string) {
	for _, w := range t.suite.Workloads {
		if !slices.Contains(omitted, w.Name) {
			names = append(names, w.Name)
		}
	}
	return names
}

func textIf(applies bool, text string) string {
	if applies {
		return text
	}
	return ""
}

func (t *tables) rowsOf(strategy string) []*row {
	return slices.DeleteFunc(slices.Clone(t.rows), func(r *row) bool { return r.strategy != strategy })
}
