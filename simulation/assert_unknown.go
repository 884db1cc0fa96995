package simulation

import (
	"fmt"

	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/strategy"
)

// unknownChecks returns the checks that run when an assertion reads a figure,
// by path. An unknown figure's variable holds a placeholder, which would
// otherwise pass as a good result.
func unknownChecks() map[string]func(env, element any) error {
	checks := map[string]func(any, any) error{}

	// Reading a figure that tables show as unknown fails at once.
	require := func(known func(verdict.Verdict) bool, paths ...string) {
		for _, path := range paths {
			checks[path] = func(env, _ any) error {
				v := env.(*variables).verdict
				if known(v) {
					return nil
				}
				return fmt.Errorf("%s has no value: %s", path, whyUnknown(v))
			}
		}
	}
	require(verdict.Verdict.HasRegret, "regret", "regret_ratio", "policy.regret", "policy.regret_ratio")
	require(verdict.Verdict.HasExcess, "excess", "moved.excess", "policy.excess")
	require(func(v verdict.Verdict) bool { return !v.Bound },
		"voluntary_minimum", "moved.voluntary_minimum", "policy.voluntary_minimum")

	// Reading a figure with an optional input is only noted, and judged after
	// the evaluation.
	for _, input := range figureInputs {
		for _, path := range input.paths {
			checks[path] = func(env, element any) error {
				env.(*variables).noteRead(path, element)
				return nil
			}
		}
	}
	return checks
}

// whyUnknown says why a step has no optimum to compare with.
func whyUnknown(v verdict.Verdict) string {
	switch {
	case v.Unassigned == 1:
		return "1 partition is unassigned"
	case v.Unassigned > 0:
		return fmt.Sprintf("%d partitions are unassigned", v.Unassigned)
	case v.Violations > 0:
		return "the assignment breaks the strategy's constraints"
	case v.Withheld > 0:
		return "partitions are withheld for the next round"
	case v.Balances == strategy.BalancesUnknown:
		return "what the strategy balances is not known; assert on skew or moved.total instead"
	case v.Balances == strategy.BalancesLoad:
		return "the strategy follows measured load, and has no optimum"
	}
	return "the strategy's exact optimum is not known"
}
