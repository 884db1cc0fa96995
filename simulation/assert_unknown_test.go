package simulation

import (
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestAssertionsFailOnlyIfTheyReadAnUnknownFigure(t *testing.T) {
	nobody := func(*strategy.Table) strategy.Constraints {
		return strategy.Constraints{Eligible: func(int, int) bool { return false }}
	}
	const (
		unassigned     = " has no value: 6 partitions are unassigned"
		unknownBalance = " has no value: what the strategy balances"
	)
	tests := map[string]struct {
		assignor strategy.Assignor
		problems map[string]string // by condition; "" if the condition holds
	}{
		"no member is eligible": {
			assignor: sticky.Assignor{Within: strategy.ConstraintsFunc(nobody)},
			problems: map[string]string{
				"regret == 0":                   "regret" + unassigned,
				"not (regret > 0)":              "regret" + unassigned,
				"0 <= regret_ratio < 1":         "regret_ratio" + unassigned,
				"(policy.regret ?? 0) == 0":     "policy.regret" + unassigned,
				"let p = policy; p.regret == 0": "policy.regret" + unassigned,
				"all(members, .load >= regret)": "regret" + unassigned,
				"unassigned > 0 || regret == 0": "",
				"skew == 0":                     "",
			},
		},
		"the assignor does not say what it balances": {
			assignor: keep{},
			problems: map[string]string{
				"regret >= 0":                         "regret" + unknownBalance,
				"excess == 0":                         "excess" + unknownBalance,
				"moved.excess == 0":                   "moved.excess" + unknownBalance,
				"policy.voluntary_minimum == 0":       "policy.voluntary_minimum" + unknownBalance,
				"!policy.known || policy.regret == 0": "",
				"all(partitions, .lag < 3)":           "partitions.lag has no value: no topic has lag",
			},
		},
		"the optimum is known": {
			assignor: sticky.Assignor{},
			problems: map[string]string{"regret + excess + moved.voluntary_minimum + policy.regret == 0": ""},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			for condition, want := range test.problems {
				scenario := mustRead(t, "topics: {t: 6}\nmembers: 2\nassert:\n- '"+condition+"'")
				result := mustRun(t, scenario, test.assignor)

				failures, err := Assert(t.Context(), result, scenario.Assertions)
				if err != nil {
					t.Fatalf("Assert(%s) = %v, want no error", condition, err)
				}

				switch {
				case want == "" && len(failures) > 0:
					t.Errorf("Assert(%s) = %+v, want no failures", condition, failures)
				case want != "" && (len(failures) == 0 || !strings.HasPrefix(failures[0].Problem, want)):
					t.Errorf("Assert(%s) = %+v, want the problem %q", condition, failures, want)
				}
			}
		})
	}
}
