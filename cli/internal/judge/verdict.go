// Package judge decides what the commands may say about an assignment's
// balance. A strategy is judged by what it balances, within its constraints.
// Where its optimum is not known, there is no verdict.
package judge

import (
	"slices"

	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/strategy"
)

// A Verdict holds a strategy's own figures for a step or a run.
type Verdict = verdict.Verdict

// Of returns the verdict on the metrics of a step, or on those of a [Sum].
// Metrics count withheld partitions as unassigned; [OfStep] tells them apart.
func Of(m *strategy.Metrics) Verdict { return verdict.Of(m) }

// Notes explains the figures that a table of verdicts omits or qualifies.
func Notes(verdicts []Verdict) (list []string) {
	note := func(text string, applies func(Verdict) bool) {
		if slices.ContainsFunc(verdicts, applies) {
			list = append(list, text)
		}
	}
	note("Regret, minimum and excess go by each strategy's own aim and constraints.",
		func(v Verdict) bool { return !v.Plain })
	note(`"-": no verdict where partitions are unassigned or constraints are broken`,
		func(v Verdict) bool { return !v.Sound() })
	note(`"-": no regret while partitions are withheld for the next round`,
		func(v Verdict) bool { return v.Withheld > 0 })
	note(`"<=" and "-": the exact optimum is unknown, as with weighted partitions`,
		func(v Verdict) bool { return v.Plain && v.Bound })
	note(`"-": no verdict, because the strategy's own optimum is not known`,
		func(v Verdict) bool { return v.Sound() && !v.Plain && (v.Bound || !v.Known) })
	return list
}
