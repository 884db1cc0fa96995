// Package verdict checks assertions about simulation results. It reports
// failures as an error and as JUnit XML. Package simulation defines the
// assertion language.
package verdict

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/report/junit"
	"github.com/assignkit/assignkit/simulation"
)

// maxListed is how many failures an error tells; the JUnit file and JSON have all.
const maxListed = 50

// Verdicts are what became of the assertions of all cases.
type Verdicts struct {
	Keep bool // for a report

	suites           []junit.Suite
	checks, failures int
	listed           []failure // of the failures, the first ones
	settled          int       // of these, those of earlier cases
}

// A failure is a failed assertion, as the error lists it.
type failure struct {
	step int
	text string
}

// Check checks one strategy's result; subject is what it is about, and what a report's suite begins with. Failures are nil if there is nothing to
// check, and else not.
func (v *Verdicts) Check(ctx context.Context, subject string, r *simulation.Result, assertions []*simulation.Assertion) ([]simulation.Failure, error) {
	if len(assertions) == 0 {
		return nil, nil
	}
	failures, err := simulation.Assert(ctx, r, assertions)
	if err != nil {
		return nil, fmt.Errorf("%s%w", subject, err)
	}
	if failures == nil {
		failures = []simulation.Failure{} // it was checked
	}
	v.checks += len(r.Steps) * len(assertions)
	v.failures += len(failures)
	for i := range failures[:min(len(failures), maxListed)] {
		f := &failures[i]
		v.listed = append(v.listed, failure{f.Step, fmt.Sprintf("%s%s: %s", subject, r.Strategy, f)})
	}
	if v.Keep {
		v.suites = append(v.suites, newSuite(subject, r, assertions, failures))
	}
	return failures, nil
}

// Settle ends a case, of which all results have been checked. Of its failures those of the first steps are told first.
func (v *Verdicts) Settle() {
	slices.SortStableFunc(v.listed[v.settled:], func(a, b failure) int { return cmp.Compare(a.step, b.step) })
	v.listed = v.listed[:min(len(v.listed), maxListed)]
	v.settled = len(v.listed)
}

// newSuite has a check for each step and assertion of a strategy's result.
func newSuite(subject string, r *simulation.Result, assertions []*simulation.Assertion, failures []simulation.Failure) junit.Suite {
	events := make([]string, len(r.Steps)) // the result itself is not kept
	for i := range r.Steps {
		events[i] = r.Steps[i].Event
	}
	return junit.Suite{Name: subject + r.Strategy, Cases: func(yield func(junit.Case) bool) {
		left := failures // by step and assertion, as the cases are
		for step, event := range events {
			for k, a := range assertions {
				c := junit.Case{Name: fmt.Sprintf("step %d (%s): %s", step, event, a)}
				if len(left) > 0 && left[0].Step == step && left[0].Assertion == k {
					c.Outcome, c.Message, c.Text = junit.Failed, cmp.Or(left[0].Problem, "does not hold"), left[0].String()
					if left[0].Broken {
						c.Outcome = junit.Broken
					}
					left = left[1:]
				}
				if !yield(c) {
					return
				}
			}
		}
	}}
}

// Err tells of the failures, nil if there are none.
func (v *Verdicts) Err() error {
	if v.failures == 0 {
		return nil
	}
	var b strings.Builder
	for i := range v.listed {
		b.WriteString("\n  " + v.listed[i].text)
	}
	if n := v.failures - len(v.listed); n > 0 {
		fmt.Fprintf(&b, "\n  and %d more", n)
	}
	return cmdutil.Assertion("%d of %d checks failed:%s", v.failures, v.checks, b.String())
}

// Write writes the report of a command; what was checked before Keep was set is not in it.
func (v *Verdicts) Write(file, command string) error { return junit.Write(file, command, v.suites) }
