package simulate

import (
	"context"
	"fmt"
	"slices"
	"strings"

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
// recorded in a trace. A real group's current strategy gets only doubts, unless
// that is also the default strategy.
func (r *runner) assert(ctx context.Context, s *source.Case, out *outcomes) (err error) {
	r.doubts.Add(s.LagDoubts()...)
	for i, result := range out.results {
		switch {
		case result == s.Recorded:
		case r.candidateOf(result).own != nil && result.Strategy != defaultStrategy:
			r.doubtOwn(ctx, result, s.Scenario.Assertions)
		default:
			out.findings[i].failed, err = r.verdicts.Check(ctx, source.Prefix(s.Name), result, s.Scenario.Assertions)
		}
		if err != nil {
			return err
		}
	}
	r.verdicts.Settle()
	return nil
}

// doubtOwn adds a doubt for each assertion that a real group's own strategy breaks.
func (r *runner) doubtOwn(ctx context.Context, own *simulation.Result, assertions []*simulation.Assertion) {
	failures, err := simulation.Assert(ctx, own, assertions)
	if err != nil {
		r.doubts.Add("the group's own strategy could not be checked: " + err.Error())
	}
	told := map[int]bool{}
	for _, f := range failures {
		if !told[f.Assertion] && !f.Vacuous {
			told[f.Assertion] = true
			r.doubts.Add(fmt.Sprintf("the group's own strategy breaks an assertion: %s. Only sticky decides the "+
				"exit code, unless you add --strategy %s", &f, quoted(own.Strategy)))
		}
	}
}

// quoted returns a specification as a shell needs it.
func quoted(spec string) string {
	if strings.ContainsAny(spec, "?&") {
		return "'" + spec + "'"
	}
	return spec
}
