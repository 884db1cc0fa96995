package simulate

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/report/verdict"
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

// subjectsIn looks for the subjects of --assert in all cases.
func (o *options) subjectsIn(inputs []source.Case) verdict.Subjects {
	if len(inputs) == 1 {
		return verdict.Subjects{}
	}
	var scenarios []*simulation.Scenario
	for i := range inputs {
		scenarios = append(scenarios, &inputs[i].Scenario)
	}
	return verdict.Subjects{Shared: o.assertions, Inputs: slices.Values(scenarios)}
}

// assert checks the assertions against one case's results. It skips the result
// recorded in a trace.
func (r *runner) assert(ctx context.Context, s *source.Case, out *outcomes) (err error) {
	r.doubts.Add(s.LagDoubts()...)
	for i, result := range out.results {
		if result == s.Recorded {
			continue
		}
		out.findings[i].failed, err = r.verdicts.Check(ctx, source.Prefix(s.Name), result, s.Scenario.Assertions)
		if err != nil {
			return err
		}
	}
	r.verdicts.Settle()
	return nil
}
