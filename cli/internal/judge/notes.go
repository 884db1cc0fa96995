// Package judge applies package verdict to simulated and recorded steps, and
// explains missing verdicts. A strategy is judged by what it balances, within
// its constraints. Where its optimum is not known, there is no verdict.
package judge

import (
	"slices"

	"github.com/assignkit/assignkit/internal/group/verdict"
)

// Notes explains the figures that a table of verdicts omits or qualifies.
func Notes(verdicts []verdict.Verdict) (list []string) {
	note := func(text string, applies func(verdict.Verdict) bool) {
		if slices.ContainsFunc(verdicts, applies) {
			list = append(list, text)
		}
	}
	note("Regret, minimum and excess go by each strategy's own aim and constraints.",
		func(v verdict.Verdict) bool { return !v.Plain })
	note(`"-": no verdict where partitions are unassigned or constraints are broken`,
		func(v verdict.Verdict) bool { return !v.Sound() })
	note(`"-": no regret while partitions are withheld for the next round`,
		func(v verdict.Verdict) bool { return v.Withheld > 0 })
	note(`"<=" and "-": the exact optimum is unknown, as with weighted partitions`,
		func(v verdict.Verdict) bool { return v.Plain && v.Bound })
	note(`"-": no verdict, because the strategy's own optimum is not known`,
		func(v verdict.Verdict) bool { return v.Sound() && !v.Plain && (v.Bound || !v.Known) })
	return list
}
