// Package verdict checks assertions about simulation results. It reports
// failures as an error and as JUnit XML. Package simulation defines the
// assertion language.
package verdict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/report/doubt"
	"github.com/assignkit/assignkit/cli/internal/report/junit"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/sticky"
)

// maxListed limits the failures listed in an error message. JUnit and JSON
// output list all failures.
const maxListed = 50

// Verdicts collects the assertion results of all cases.
type Verdicts struct {
	Keep     bool // if true, results are retained for the Write method
	Doubts   *doubt.List
	Subjects Subjects
	Note     func(text string) // needed only with Subjects

	suites           []junit.Suite
	checks, failures int
	listed           []failure // the first failures
	settled          int       // number of listed failures that belong to finished cases
}

// A failure is a failed assertion, as the error lists it.
type failure struct {
	step int
	text string
}

// Failures holds the failed assertions of one result.
type Failures struct {
	// Reported is empty if all assertions pass, and nil if there are none.
	Reported []simulation.Failure
	All      []simulation.Failure // also those that another input excuses
}

// Check evaluates assertions on one strategy's result, and returns the
// failures. The subject string is prepended to messages and to the JUnit suite
// name.
func (v *Verdicts) Check(ctx context.Context, subject string, result *simulation.Result,
	assertions []*simulation.Assertion) (Failures, error) {
	if len(assertions) > 0 {
		v.Doubts.Checking()
	}

	// Without partitions, assertions could pass without testing anything.
	if len(assertions) > 0 && !hasPartitions(result) {
		const text = "the assertions have nothing to check: no member subscribes to an existing topic at any step"
		if slices.ContainsFunc(assertions, func(a *simulation.Assertion) bool { return !v.Subjects.exists(ctx, a) }) {
			return Failures{}, errors.New(subject + text)
		}
		v.Note(subject + text)
	}

	all, doubts, err := simulation.Assert(ctx, result, assertions)
	if err != nil {
		return Failures{}, fmt.Errorf("%s%w", subject, err)
	}
	failures, excused := v.Subjects.Excuse(ctx, assertions, slices.Clone(all))
	for _, text := range excused {
		v.Note(subject + text)
	}
	for _, text := range doubts {
		v.Doubts.Add(subject + text)
	}

	if len(assertions) == 0 {
		return Failures{}, nil
	}
	if failures == nil {
		failures = []simulation.Failure{} // nil would mean that there were no assertions
	}

	// Settle sorts the failures of a case and trims the list. Until then, each
	// strategy may add up to maxListed.
	v.checks += len(result.Steps) * len(assertions)
	v.failures += len(failures)
	for i := range failures[:min(len(failures), maxListed)] {
		f := &failures[i]
		v.listed = append(v.listed, failure{f.Step, fmt.Sprintf("%s%s: %s", subject, result.Strategy, f)})
	}
	if v.Keep {
		v.suites = append(v.suites, newSuite(subject, result, assertions, failures))
	}
	return Failures{Reported: failures, All: all}, nil
}

// Settle finishes a case and sorts its listed failures by step. Call it after
// checking all results of the case.
func (v *Verdicts) Settle() {
	slices.SortStableFunc(v.listed[v.settled:], func(a, b failure) int { return cmp.Compare(a.step, b.step) })
	v.listed = v.listed[:min(len(v.listed), maxListed)]
	v.settled = len(v.listed)
}

// newSuite builds a JUnit suite with one test case for each step and assertion.
func newSuite(subject string, r *simulation.Result, assertions []*simulation.Assertion,
	failures []simulation.Failure) junit.Suite {
	events := make([]string, len(r.Steps)) // copied, so that the suite does not retain the result
	for i := range r.Steps {
		events[i] = r.Steps[i].Event
	}
	return junit.Suite{Name: subject + r.Strategy, Cases: func(yield func(junit.Case) bool) {
		left := failures // sorted by step and assertion, like the loops below
		for step, event := range events {
			for k, a := range assertions {
				c := junit.Case{Name: fmt.Sprintf("step %d (%s): %s", step, event, a)}
				if len(left) > 0 && left[0].Step == step && left[0].Assertion == k {
					c.Outcome = junit.Failed
					c.Message = cmp.Or(left[0].Problem, "does not hold")
					c.Text = left[0].String()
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

// Err returns an error that lists the failures, or nil if there are none.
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

// Write writes a JUnit report of the results checked while Keep was set.
func (v *Verdicts) Write(file, command string) error {
	return junit.Write(file, command, slices.Concat(v.suites, v.Doubts.Suites()))
}

// AssertFlag returns the function of the flag --assert, which adds to list.
func AssertFlag(list *[]*simulation.Assertion) func(string) error {
	return func(text string) error {
		assertion, err := simulation.ParseAssertion(text)
		if err == nil {
			*list = append(*list, assertion)
		}
		return err
	}
}

// Subjects decides about an assertion that has nothing to check in one of several
// inputs. That is only a note, unless no input has its subject. The zero value knows no
// other input.
type Subjects struct {
	Shared []*simulation.Assertion        // those that apply to all inputs
	Inputs iter.Seq[*simulation.Scenario] // nil if there is only one

	found map[*simulation.Assertion]bool
}

// Excuse turns the vacuous failures of one input into notes, if another input has
// their subject.
func (s *Subjects) Excuse(
	ctx context.Context, assertions []*simulation.Assertion, failures []simulation.Failure,
) (rest []simulation.Failure, notes []string) {
	rest = slices.DeleteFunc(failures, func(f simulation.Failure) bool {
		excused := f.Vacuous && s.exists(ctx, assertions[f.Assertion])
		if excused {
			notes = append(notes, fmt.Sprintf("assertion %s: %s", f.Source, f.Problem))
		}
		return excused
	})
	slices.Sort(notes)
	return rest, slices.Compact(notes)
}

// exists reports whether any input has the assertion's subject. Results are printed
// as they come, so it looks ahead with a run of its own.
func (s *Subjects) exists(ctx context.Context, a *simulation.Assertion) bool {
	found, known := s.found[a]
	if known || s.Inputs == nil || !slices.Contains(s.Shared, a) {
		return found
	}
	for scenario := range s.Inputs {
		found = hasSubject(ctx, scenario, a)
		if found {
			break
		}
	}
	if s.found == nil {
		s.found = map[*simulation.Assertion]bool{}
	}
	s.found[a] = found
	return found
}

// hasSubject leaves errors to the input's real run.
func hasSubject(ctx context.Context, scenario *simulation.Scenario, a *simulation.Assertion) bool {
	r, err := simulation.Run(ctx, scenario, "sticky", sticky.Assignor{})
	if err != nil || !hasPartitions(r) {
		return false
	}
	failures, _, err := simulation.Assert(ctx, r, []*simulation.Assertion{a})
	return err == nil && !slices.ContainsFunc(failures, func(f simulation.Failure) bool { return f.Vacuous })
}

func hasPartitions(r *simulation.Result) bool {
	return slices.ContainsFunc(r.Steps, func(s simulation.Step) bool { return s.Metrics.Partitions > 0 })
}

// A Document is a failed assertion, as JSON and YAML show it.
type Document struct {
	Step    int    `json:"step"`
	Event   string `json:"event"`
	Assert  string `json:"assert"`
	Problem string `json:"problem"`
}

// Documents converts failures for output. The result is never nil.
func Documents(failures []simulation.Failure) []Document {
	list := make([]Document, len(failures))
	for i, f := range failures {
		list[i] = Document{Step: f.Step, Event: f.Event, Assert: f.Source, Problem: f.Problem}
	}
	return list
}
