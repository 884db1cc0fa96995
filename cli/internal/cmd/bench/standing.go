package bench

import (
	"cmp"
	"slices"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/stats"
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
		var missing []string
		for _, r := range t.rows {
			if r.strategy == sum.strategy {
				totals = append(totals, r.totals...)
				missing = append(missing, r.missingInputs...)
			}
		}
		s := newStanding(sum.strategy, totals)
		if len(t.suite.Workloads) > 1 {
			s.moves, s.rounds = float64(sum.voluntary), float64(sum.rounds)
		}
		s.excluded = cmp.Or(whyExcluded(sum, totals, missing), t.ignoredPolicies(sum.strategy))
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
		if !v.Known {
			s.unknown = v.WhyUnknown()
		}
	}
	s.moves, s.rounds = stats.Median(moves), stats.Median(rounds)
	return s
}

// whyExcluded says why a strategy's figures allow no ranking, or returns "".
func whyExcluded(s sum, totals []bench.Total, missingInputs []string) string {
	var causes []string
	if len(missingInputs) > 0 {
		names := slices.Compact(slices.Sorted(slices.Values(missingInputs)))
		causes = append(causes, "ran without "+enumerate(names))
	}
	if slices.ContainsFunc(totals, func(t bench.Total) bool { return t.Fallbacks > 0 }) {
		causes = append(causes, "left steps to its fallback")
	}
	if s.unassigned > 0 {
		causes = append(causes, "left partitions unassigned")
	}
	if s.violations > 0 {
		causes = append(causes, "broke its own constraints")
	}
	if causes == nil && !slices.ContainsFunc(totals, func(t bench.Total) bool { return t.Max > 0 }) {
		return "had no load to balance"
	}
	return enumerate(causes)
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
