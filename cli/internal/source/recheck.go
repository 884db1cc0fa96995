package source

import (
	"context"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/simulation"
)

// A Recheck tries the assertions that hold in a preview on other results that the
// real group could have.
type Recheck struct {
	subject string // begins each doubt
	holding []*simulation.Assertion
}

// Recheck starts with the case's assertions that are true in every step of a
// result. failures holds those of the result, with the excused ones.
func (s *Case) Recheck(result *simulation.Result, failures []simulation.Failure) *Recheck {
	return &Recheck{
		subject: Prefix(s.Name) + "strategy " + result.Strategy,
		holding: withoutFailed(s.Scenario.Assertions, failures),
	}
}

// On returns a doubt for each assertion that another result is the first to break.
// condition says when the group would have that result.
func (r *Recheck) On(ctx context.Context, other *simulation.Result, condition string) (doubts []string) {
	if len(r.holding) == 0 {
		return nil
	}

	failures, _, err := simulation.Assert(ctx, other, r.holding)
	if err != nil {
		r.holding = nil
		return []string{fmt.Sprintf("%s could not be checked %s: %v", r.subject, condition, err)}
	}

	told := map[int]bool{}
	for _, f := range failures {
		if !told[f.Assertion] {
			told[f.Assertion] = true
			doubts = append(doubts, fmt.Sprintf("%s breaks an assertion %s: %s", r.subject, condition, &f))
		}
	}
	r.holding = withoutFailed(r.holding, failures)
	return doubts
}

func withoutFailed(assertions []*simulation.Assertion, failures []simulation.Failure) []*simulation.Assertion {
	left := slices.Clone(assertions)
	for _, f := range failures {
		left[f.Assertion] = nil
	}
	return slices.DeleteFunc(left, func(a *simulation.Assertion) bool { return a == nil })
}
