package simulation

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/assignkit/assignkit/internal/alias"
	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/internal/words"
)

// Limits on assertions.
const (
	MaxAssertions = 1000
	MaxChecks     = 1_000_000 // limits the number of steps multiplied by the number of assertions

	maxDetailed = 1000 // only this many failures include the variables' values
	maxSource   = 200  // the most characters of an expression that a failure message shows
)

// An Assertion is a condition that must hold after each step, such as "skew <=
// 1". docs/reference/simulation.md lists the available variables. An Assertion is
// immutable and safe for concurrent use.
type Assertion struct {
	program *expression.Program
	text    string // the expression, on one line
}

// ParseAssertion compiles an expression. A compile error spans several lines
// and points to the problem.
func ParseAssertion(source string) (*Assertion, error) {
	return compileAssertion(source, expression.Position{}, "")
}

// compileAssertion compiles an expression that begins at start in its file. For
// unfolded, see [expression.Written].
func compileAssertion(source string, start expression.Position, unfolded string) (*Assertion, error) {
	program, err := expression.Compile(source, expression.Options{
		Env:            &variables{},
		Want:           expression.Bool,
		At:             start,
		Functions:      []expression.Function{ownerFunction},
		Checks:         unknownChecks(),
		Missing:        isMissing,
		Counterexample: noteCounterexample,
		Assertion:      true,
		Written:        expression.Written{Unfolded: unfolded},
	})
	if compileErr, ok := errors.AsType[*expression.Error](err); ok {
		addHint(compileErr)
	}
	if err != nil {
		return nil, err
	}

	return &Assertion{program: program, text: oneLine(source)}, nil
}

// typeNames matches this package's Go type names in compile errors.
var typeNames = regexp.MustCompile(`(\[\])?simulation\.(\w+)Variable\b`)

// addHint replaces Go type names in a compile error, and suggests a fix.
func addHint(compileErr *expression.Error) {
	// The replaced type names show which variable was misused.
	isList := false
	object := ""
	replaced := typeNames.ReplaceAllStringFunc(compileErr.Problem, func(name string) string {
		if strings.HasPrefix(name, "[]") {
			isList = true
			return "a list"
		}
		object = typeNames.FindStringSubmatch(name)[2]
		return "an object"
	})
	compileErr.Problem = strings.TrimSpace(replaced)

	switch {
	case compileErr.Hint != "":
	case strings.HasPrefix(compileErr.Problem, "cannot apply ! "):
		compileErr.Hint = "put the condition in parentheses, as in not (a == b)"
	case isList:
		compileErr.Hint = "use len(members) or len(partitions) for a count"
	case object == "step":
		compileErr.Hint = "use step.number for the step's number"
	case object == "moved":
		compileErr.Hint = "use moved.total for a count"
	case strings.HasSuffix(compileErr.Problem, "is not callable"):
		compileErr.Hint = "max, min and mean are the step's metrics here, not functions"
	}
}

// String returns the expression in one line.
func (a *Assertion) String() string { return a.text }

// A Failure is an assertion that does not hold after a step.
type Failure struct {
	Step      int    // step 0 is the initial assignment
	Event     string // the step's event; see [Step]
	Assertion int    // the index of the assertion
	Source    string // the expression, in one line
	// Problem is one line that gives the values the expression used, or the
	// reason why it could not be evaluated. If there are many failures, Problem
	// is empty in the later failures.
	Problem string
	Broken  bool // evaluation failed, for example on an index out of range or an unknown figure
	// Vacuous says that the assertion holds, but has checked nothing: no step has its
	// topics, labels, lags or racks. Broken is then true too.
	Vacuous bool
}

// String describes the failure and its step in one line. It truncates a long
// expression.
func (f *Failure) String() string {
	text := "does not hold"
	if f.Broken {
		text = "cannot be evaluated"
	}
	if f.Problem != "" {
		text += ": " + f.Problem
	}
	return fmt.Sprintf("step %d (%s): %s %s", f.Step, oneLine(f.Event), words.Clip(f.Source, maxSource), text)
}

// Assert checks the assertions after every step, including the first one, which
// is named "start". It returns the failures ordered by step, then by assertion.
// It does not modify its arguments, and is safe for concurrent use.
//
// Each doubt is a line that says what the assertions could not know, such as an
// unknown lag or a member that no step has.
//
// Assert returns an error if ctx is done, or if [MaxAssertions] or [MaxChecks]
// is exceeded. It also fails if the assertions have nested loops that would run
// for more than a few seconds.
func Assert(ctx context.Context, result *Result, assertions []*Assertion) (_ []Failure, doubts []string, _ error) {
	switch {
	case assertions == nil:
		return nil, nil, nil
	case len(assertions) == 0: // as after "assert: []"
		return nil, []string{"the list of assertions is empty, so nothing is checked"}, nil
	case len(assertions) > MaxAssertions:
		return nil, nil, fmt.Errorf("too many assertions: %d, and the maximum is %d", len(assertions), MaxAssertions)
	case len(assertions)*len(result.Steps) > MaxChecks:
		return nil, nil, fmt.Errorf("too many checks: %d assertions after each of %d steps, and the maximum is "+
			"%d checks", len(assertions), len(result.Steps), MaxChecks)
	}

	return assert(ctx, result, assertions, budget(result, len(assertions)))
}

// assert is like Assert, with a given limit on evaluation steps.
func assert(
	ctx context.Context, result *Result, assertions []*Assertion, budget int64,
) (failures []Failure, doubts []string, err error) {
	evaluator := expression.NewEvaluator(ctx, budget)
	defer evaluator.Close()

	// These scan all steps, so compute them only if an assertion needs
	// them.
	topics := sync.OnceValue(func() map[string]bool { return topicsOf(result) })
	unmeasured := sync.OnceValue(func() map[string]error { return unmeasuredFigures(result) })
	ranks := sync.OnceValue(func() idRanks { return ranksOf(result) })

	vacuous, doubts := checkNames(result, assertions)

	// An assertion gets at most one doubt about missing inputs, from the first
	// step that raises one.
	doubted := make([]bool, len(assertions))

	for step, expanded := range result.Expand(detailFor(assertions)) {
		vars, err := newVariables(result.Strategy, step, expanded, assertions, ranks)
		if err != nil {
			return nil, nil, err
		}
		vars.topics = topics
		vars.unmeasured = unmeasured
		evaluator.Attach(&vars.Env)

		for index, assertion := range assertions {
			failure := Failure{
				Step:      step,
				Event:     result.Steps[step].Event,
				Assertion: index,
				Source:    assertion.String(),
			}
			fails, err := failure.check(evaluator, assertion.program, vars, len(failures) < maxDetailed)
			switch {
			case ctx.Err() != nil:
				return nil, nil, ctx.Err()
			case errors.Is(err, expression.ErrBudget):
				err = errors.New("takes too long: reduce its nested loops")
				fallthrough
			case err != nil:
				return nil, nil, fmt.Errorf("%s: step %d (%s): %s %w",
					result.Strategy, step, failure.Event, failure.Source, err)
			case fails:
				failures = append(failures, failure)
			case vacuous[index] != "":
				// The assertion holds, but is about a topic or label that no
				// step has.
				failure.Broken = true
				failure.Problem = vacuous[index]
				failure.Vacuous = true
				failures = append(failures, failure)
			case vars.doubt != "" && !doubted[index]:
				doubted[index] = true
				doubts = append(doubts, assertion.doubt(fmt.Sprintf("in step %d, %s", step, vars.doubt)))
			}
		}
	}

	return failures, doubts, nil
}

// detailFor returns how much of each step the assertions read.
func detailFor(assertions []*Assertion) Detail {
	switch {
	case uses(assertions, "members", "partitions", "owner"):
		return Owners
	case uses(assertions, "rack_misses", "leader_rack_misses"): // see rackDoubt
		return Members
	}
	return Figures
}

func (a *Assertion) doubt(text string) string {
	return "assertion " + words.Clip(a.text, maxSource) + ": " + text
}

// check evaluates an assertion and records the reason for a failure in f. If
// detailed is true, the reason includes the values that the assertion used.
func (f *Failure) check(
	evaluator *expression.Evaluator, program *expression.Program, vars *variables, detailed bool,
) (fails bool, err error) {
	// All assertions of a step share vars, so clear the last one's notes.
	vars.asked = vars.asked[:0]
	vars.counterexample = nil
	vars.unmeasuredRead = nil
	vars.doubt = ""

	holds, err := evaluator.Bool(program, vars)
	var evalErr *expression.Error
	switch {
	case vars.unmeasuredRead != nil && err == nil:
		// The assertion read a figure whose input no step has, so its outcome
		// means nothing.
		f.Broken = true
		f.Problem = vars.unmeasuredRead.Error()
		f.Vacuous = holds
		return true, nil
	case errors.As(err, &evalErr) && evalErr.Err == nil:
		// The expression itself is at fault, and not the context or the budget.
		f.Broken = true
		f.Problem = oneLine(strings.ReplaceAll(evalErr.Problem, "<nil>", "nothing"))
		return true, nil
	case err != nil:
		return false, err
	case !holds && detailed:
		f.Problem = vars.describe(program)
	}
	return !holds, nil
}

// budget returns the limit on the work of evaluating assertions. The limit lets
// each assertion loop several times over the members and partitions of every
// simulation step.
func budget(r *Result, assertions int) int64 {
	size := int64(0)
	for i := range r.Steps {
		size += int64(r.Steps[i].Metrics.Members + r.Steps[i].Metrics.Partitions)
	}
	return expression.DefaultBudget + 8*size*int64(assertions)
}

// topicsOf returns the topics that exist in at least one step.
func topicsOf(result *Result) map[string]bool {
	names := map[string]bool{}
	for i := range result.Steps {
		topics := result.Steps[i].Group.Topics

		// Steps share one slice until the topics change, so most need no scan.
		if i > 0 && alias.Same(topics, result.Steps[i-1].Group.Topics) {
			continue
		}

		for k := range topics {
			names[topics[k].Name] = true
		}
	}
	return names
}

// uses reports whether an assertion reads one of the variables.
func uses(assertions []*Assertion, names ...string) bool {
	reads := func(a *Assertion) bool { return slices.ContainsFunc(names, a.program.LooksAt) }
	return slices.ContainsFunc(assertions, reads)
}
