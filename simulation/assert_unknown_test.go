package simulation

import (
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestAssertionsOnUnknownFigures(t *testing.T) {
	nobody := func(*strategy.Table) strategy.Constraints {
		return strategy.Constraints{Eligible: func(int, int) bool { return false }}
	}
	idle := sticky.Assignor{Within: strategy.ConstraintsFunc(nobody)}
	const unassigned, aim = "has no value: 6 partitions are unassigned", "has no value: what the strategy balances"
	for _, c := range []struct {
		assignor        strategy.Assignor
		condition, want string // want is "" if the condition holds
	}{
		{idle, "regret == 0", "regret " + unassigned},
		{idle, "not (regret > 0)", "regret " + unassigned},
		{idle, "0 <= regret_ratio < 1", "regret_ratio " + unassigned},
		{idle, "(policy.regret ?? 0) == 0", "policy.regret " + unassigned},
		{idle, "let p = policy; p.regret == 0", "policy.regret " + unassigned},
		{idle, "all(members, .load >= regret)", "regret " + unassigned},
		{idle, "unassigned > 0 || regret == 0", ""},
		{idle, "skew == 0", ""},
		{keep{}, "regret >= 0", "regret " + aim},
		{keep{}, "excess == 0", "excess " + aim},
		{keep{}, "moved.excess == 0", "moved.excess " + aim},
		{keep{}, "policy.voluntary_minimum == 0", "policy.voluntary_minimum " + aim},
		{keep{}, "!policy.known || policy.regret == 0", ""},
		{keep{}, "all(partitions, .lag < 3)", "partitions.lag has no value: no topic has lag"},
		{sticky.Assignor{}, "regret + excess + moved.voluntary_minimum + policy.regret == 0", ""},
	} {
		s, err := Read("s.yaml", strings.NewReader("topics: {t: 6}\nmembers: 2\nassert:\n- '"+c.condition+"'"))
		if err != nil {
			t.Fatal(err)
		}
		r, err := Run(t.Context(), s, "spec", c.assignor)
		if err != nil {
			t.Fatal(err)
		}
		failures, err := Assert(t.Context(), r, s.Assertions)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if len(failures) > 0 {
			got = failures[0].Problem
		}
		if !strings.HasPrefix(got, c.want) || c.want == "" && len(failures) > 0 {
			t.Errorf("%s: got the problem %q, want %q", c.condition, got, c.want)
		}
	}
}
