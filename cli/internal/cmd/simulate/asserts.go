package simulate

import (
	"context"

	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/simulation"
)

func (o *options) addAssertion(text string) error {
	a, err := simulation.ParseAssertion(text)
	if err != nil {
		return err
	}
	o.assertions = append(o.assertions, a)
	return nil
}

// assert checks the assertions against one case's results. It skips the result
// recorded in a trace. It also skips the result of a real group's current
// strategy, unless that is also the default strategy.
func (r *runner) assert(ctx context.Context, s *source.Case, out *outcomes) error {
	if len(s.Scenario.Assertions) == 0 {
		return nil
	}
	out.failed = make([][]simulation.Failure, len(out.results))
	for i, result := range out.results {
		if result == s.Recorded || r.candidateOf(result).own != nil && result.Strategy != defaultStrategy {
			continue
		}
		var err error
		out.failed[i], err = r.verdicts.Check(ctx, source.Prefix(s.Name), result,
			s.Scenario.Assertions)
		if err != nil {
			return err
		}
	}
	r.verdicts.Settle()
	return nil
}
