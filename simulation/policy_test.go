package simulation

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestPolicyVariables(t *testing.T) {
	firstOnly := func(*strategy.Table) strategy.Constraints {
		return strategy.Constraints{Eligible: func(member, _ int) bool { return member == 0 }}
	}
	constrained := sticky.Assignor{Within: strategy.ConstraintsFunc(firstOnly)}
	failing := strategy.Fallback(sticky.Assignor{Within: unknownConstraints{}})
	failing.Logger = slog.New(slog.DiscardHandler)
	for condition, a := range map[string]strategy.Assignor{
		"regret > 0 && policy.constrained && policy.known && policy.regret == 0": constrained,
		"policy.balances == 'partitions' && policy.known && policy.max == 3":     sticky.Assignor{},
		"policy.balances == 'unknown' && !policy.known":                          keep{},
		"policy.constrained && policy.violations == 0 && unassigned == 6":        failing,
	} {
		s, err := Read("s.yaml", strings.NewReader("topics: {t: 6}\nmembers: 2\nassert:\n- "+condition))
		if err != nil {
			t.Fatal(err)
		}
		r, err := Run(t.Context(), s, "spec", a)
		if err != nil {
			t.Fatal(err)
		}
		failures, err := Assert(t.Context(), r, s.Assertions)
		if err != nil || len(failures) > 0 {
			t.Errorf("%s: %v, %v", condition, failures, err)
		}
	}
}

type unknownConstraints struct{}

func (unknownConstraints) Constraints(context.Context, *strategy.Table) (strategy.Constraints, error) {
	return strategy.Constraints{}, errors.New("cause")
}
