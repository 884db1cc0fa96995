package simulation

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"

	"github.com/assignkit/assignkit/internal/expression"
)

// Limits on assertions.
const (
	MaxAssertions = 1000
	MaxChecks     = 1_000_000 // limits the number of steps multiplied by the number of assertions

	maxDetailed = 1000 // only this many failures include the variables' values
	maxSource   = 200  // the most characters of an expression that a failure message shows
)

// An Assertion is a condition that must hold after each step, such as "skew <=
// 1". docs/assignctl/simulate.md lists the available variables. An Assertion is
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

// compileAssertion compiles an expression. For unfolded, see [expression.Written].
func compileAssertion(source string, at expression.Position, unfolded string) (*Assertion, error) {
	p, err := expression.Compile(source, expression.Options{
		Env: &variables{}, Want: expression.Bool, At: at, Functions: []expression.Function{ownerFunction},
		Checks: unknownChecks(), Missing: isMissing, Counterexample: noteCounterexample,
		Assertion: true, Written: expression.Written{Unfolded: unfolded},
	})
	var known *expression.Error
	if errors.As(err, &known) {
		addHint(known)
	}
	if err != nil {
		return nil, err
	}
	return &Assertion{program: p, text: oneLine(source)}, nil
}

// typeNames matches this package's Go type names in compile errors.
var typeNames = regexp.MustCompile(`(\[\])?simulation\.(\w+)Variable\b`)

// addHint replaces Go type names in a compile error, and suggests a fix.
func addHint(e *expression.Error) {
	list, fields := false, ""
	e.Problem = strings.TrimSpace(typeNames.ReplaceAllStringFunc(e.Problem, func(name string) string {
		if strings.HasPrefix(name, "[]") {
			list = true
			return "a list"
		}
		fields = typeNames.FindStringSubmatch(name)[2]
		return "an object"
	}))
	switch {
	case e.Hint != "":
	case strings.HasPrefix(e.Problem, "cannot apply ! "):
		e.Hint = "put the condition in parentheses, as in not (a == b)"
	case list:
		e.Hint = "use len(members) or len(partitions) for a count"
	case fields == "step":
		e.Hint = "use step.number for the step's number"
	case fields == "moved":
		e.Hint = "use moved.total for a count"
	case strings.HasSuffix(e.Problem, "is not callable"):
		e.Hint = "max, min and mean are the step's metrics here, not functions"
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
	return fmt.Sprintf("step %d (%s): %s %s", f.Step, oneLine(f.Event), clipSource(f.Source), text)
}

func clipSource(source string) string {
	if runes := []rune(source); len(runes) > maxSource {
		return string(runes[:maxSource]) + "..."
	}
	return source
}

// Assert checks the assertions after every step of r, including the start. It
// returns the failures ordered by step, then by assertion. It does not modify
// its arguments, and is safe for concurrent use.
//
// Assert returns an error if ctx is done, or if [MaxAssertions] or [MaxChecks]
// is exceeded. It also fails if the assertions have nested loops that would run
// for more than a few seconds.
func Assert(ctx context.Context, r *Result, assertions []*Assertion) ([]Failure, error) {
	failures, _, err := AssertWithDoubts(ctx, r, assertions)
	return failures, err
}

// AssertWithDoubts is like [Assert], and also says what the assertions could not
// know. Each doubt is a line for people, such as that an assertion reads an unknown
// lag, or names a member that no step has.
func AssertWithDoubts(ctx context.Context, r *Result, assertions []*Assertion) ([]Failure, []string, error) {
	switch {
	case assertions == nil:
		return nil, nil, nil
	case len(assertions) == 0: // as after "assert: []"
		return nil, []string{"the list of assertions is empty, so nothing is checked"}, nil
	case len(assertions) > MaxAssertions:
		return nil, nil, fmt.Errorf("too many assertions: %d, and the maximum is %d", len(assertions), MaxAssertions)
	case len(assertions)*len(r.Steps) > MaxChecks:
		return nil, nil, fmt.Errorf("too many checks: %d assertions after each of %d steps, and the maximum is "+
			"%d checks", len(assertions), len(r.Steps), MaxChecks)
	}
	return assert(ctx, r, assertions, budget(r, len(assertions)))
}

// assert is like AssertWithDoubts, with a given limit on evaluation steps.
func assert(
	ctx context.Context, r *Result, assertions []*Assertion, budget int64,
) (failures []Failure, doubts []string, err error) {
	run := expression.NewEvaluator(ctx, budget)
	defer run.Close()
	topics := sync.OnceValue(func() map[string]bool { return topicsOf(r) })
	unmeasured := sync.OnceValue(func() map[string]error { return unmeasuredFigures(r) })
	vacuous, doubts := checkNames(r, assertions)
	doubted := make([]bool, len(assertions))
	for i := range r.Steps {
		v, err := newVariables(r, i, assertions)
		if err != nil {
			return nil, nil, err
		}
		v.topics = topics
		v.unmeasured = unmeasured
		run.Attach(&v.Env)
		for k, a := range assertions {
			f := Failure{Step: i, Event: r.Steps[i].Event, Assertion: k, Source: a.String()}
			fails, err := f.check(run, a.program, v, len(failures) < maxDetailed)
			switch {
			case ctx.Err() != nil:
				return nil, nil, ctx.Err()
			case errors.Is(err, expression.ErrBudget):
				err = errors.New("takes too long: reduce its nested loops")
				fallthrough
			case err != nil:
				return nil, nil, fmt.Errorf("%s: step %d (%s): %s %w", r.Strategy, i, f.Event, f.Source, err)
			case fails:
				failures = append(failures, f)
			case vacuous[k] != "":
				f.Broken, f.Problem = true, vacuous[k]
				f.Vacuous = true
				failures = append(failures, f)
			case v.doubt != "" && !doubted[k]:
				doubted[k] = true
				doubts = append(doubts, a.doubt(fmt.Sprintf("in step %d, %s", i, v.doubt)))
			}
		}
	}
	return failures, append(doubts, misreadings(run, assertions)...), nil
}

// misreadings returns the doubts about what the evaluated assertions mean.
func misreadings(run *expression.Evaluator, assertions []*Assertion) (doubts []string) {
	for _, a := range assertions {
		for _, text := range a.program.Doubts() {
			doubts = append(doubts, a.doubt(text))
		}
		if text := run.Doubt(a.program); text != "" {
			doubts = append(doubts, a.doubt(text))
		}
	}
	return doubts
}

func (a *Assertion) doubt(text string) string { return "assertion " + clipSource(a.text) + ": " + text }

// check evaluates an assertion and records the reason for a failure in f.
func (f *Failure) check(
	run *expression.Evaluator, p *expression.Program, v *variables, detailed bool,
) (fails bool, err error) {
	v.asked = v.asked[:0]
	v.counterexample = nil
	v.unmeasuredRead, v.doubt = nil, ""
	holds, err := run.Bool(p, v)
	var known *expression.Error
	switch {
	case v.unmeasuredRead != nil && err == nil:
		f.Broken, f.Problem = true, v.unmeasuredRead.Error()
		f.Vacuous = holds
		return true, nil
	case errors.As(err, &known) && known.Err == nil:
		f.Broken, f.Problem = true, oneLine(strings.ReplaceAll(known.Problem, "<nil>", "nothing"))
		return true, nil
	case err != nil:
		return false, err
	case !holds && detailed:
		f.Problem = v.words(p)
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
func topicsOf(r *Result) map[string]bool {
	names := map[string]bool{}
	for i := range r.Steps {
		topics := r.Steps[i].Group.Topics
		if i > 0 {
			if before := r.Steps[i-1].Group.Topics; len(topics) == len(before) && (len(topics) == 0 || &topics[0] == &before[0]) {
				continue
			}
		}
		for k := range topics {
			names[topics[k].Name] = true
		}
	}
	return names
}
