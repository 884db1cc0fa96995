package simulation

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestPolicyVariables(t *testing.T) {
	firstOnly := func(*strategy.Table) strategy.Constraints {
		return strategy.Constraints{Eligible: func(member, _ int) bool { return member == 0 }}
	}
	failing := strategy.Fallback(sticky.Assignor{Within: unknownConstraints{}})
	failing.Logger = slog.New(slog.DiscardHandler)

	tests := map[string]struct {
		assignor strategy.Assignor
		holds    string
	}{
		"only one member is eligible": {
			assignor: sticky.Assignor{Within: strategy.ConstraintsFunc(firstOnly)},
			holds:    "regret > 0 && policy.constrained && policy.known && policy.regret == 0",
		},
		"no constraints": {
			assignor: sticky.Assignor{},
			holds:    "policy.balances == 'partitions' && policy.known && policy.max == 3",
		},
		"the assignor does not say what it balances": {
			assignor: keep{},
			holds:    "policy.balances == 'unknown' && !policy.known",
		},
		"the constraints fail": {
			assignor: failing,
			holds:    "policy.constrained && policy.violations == 0 && unassigned == 6",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			scenario := mustRead(t, "topics: {t: 6}\nmembers: 2\nassert:\n- "+test.holds)
			result := mustRun(t, scenario, test.assignor)

			failures, _, err := Assert(t.Context(), result, scenario.Assertions)

			if err != nil || len(failures) > 0 {
				t.Errorf("Assert(%s) = %+v, %v, want no failures", test.holds, failures, err)
			}
		})
	}
}

type unknownConstraints struct{}

func (unknownConstraints) Constraints(context.Context, *strategy.Table) (strategy.Constraints, error) {
	return strategy.Constraints{}, errors.New("cause")
}
