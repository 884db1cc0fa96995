package strategytest

import (
	"context"
	"errors"
	"reflect"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/format/groupjson"
	"github.com/assignkit/assignkit/strategy"
)

func decode(t *testing.T, text string) *strategy.Group {
	t.Helper()
	g, err := groupjson.Decode([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// checkerOn returns a checker that has only the given groups, named "0", "1"
// and so on.
func checkerOn(options Options, a strategy.Assignor, groups ...*strategy.Group) *checker {
	c := newChecker(options, always(a))
	c.groups = nil
	for i, g := range groups {
		c.groups = append(c.groups, testGroup{strconv.Itoa(i), g})
	}
	return c
}

// faultsOn applies one rule to the given groups.
func faultsOn(rule string, options Options, a strategy.Assignor, groups ...*strategy.Group) []*Fault {
	options.Patience = time.Minute
	return checkerOn(options, a, groups...).apply(ruleNamed(rule))
}

// checkFault expects one fault that contains want, or none if want is "".
func checkFault(t *testing.T, faults []*Fault, want string) {
	t.Helper()
	if want == "" && len(faults) > 0 {
		t.Errorf("faults = %v, want none", faults)
	}
	if want != "" && (len(faults) != 1 || !strings.Contains(faults[0].Detail, want)) {
		t.Errorf("faults = %v, want one with %q", faults, want)
	}
}

func failing(context.Context, *strategy.Group) (strategy.Assignment, error) {
	return strategy.Assignment{}, errStrange
}

func TestFaultHasTheFirstOfTheSmallestGroups(t *testing.T) {
	faults := faultsOn("answers", Options{}, assignorFunc(failing), alike(3, 3), alike(1, 2), alike(2, 1), alike(2, 2))

	checkFault(t, faults, `group "1": Assign returns the error: strange`+"\nthis is the smallest of 4 cases\n")
	if len(faults) == 1 && !reflect.DeepEqual(faults[0].Group, alike(1, 2)) {
		t.Errorf("Group = %+v, want %+v", faults[0].Group, alike(1, 2))
	}
}

func TestSingleCaseIsNotCounted(t *testing.T) {
	faults := faultsOn("answers", Options{}, assignorFunc(failing), alike(1, 1))

	checkFault(t, faults, "strange\nfix: ")
}

func TestRuleListsAtMostThreeFaults(t *testing.T) {
	fourViolations := spoiled(func(_ *strategy.Group, a *strategy.Assignment) {
		a.Members["stranger"] = nil
		a.Members["member-000"] = []strategy.TopicPartitions{
			{Topic: "t", Partitions: []int32{7}},
			{Topic: "unknown", Partitions: []int32{0}},
		}
	})

	faults := faultsOn("valid", Options{}, fourViolations(), alike(1, 1))

	if len(faults) != 4 || faults[3].Detail != "and 1 more" {
		t.Errorf(`faults = %v, want three and then "and 1 more"`, faults)
	}
}

func TestShortenCutsOnlyAboveTheLimits(t *testing.T) {
	lines := strings.Repeat("x\n", maxLines-1) + "x"
	start, end := strings.Repeat("é", maxLineRunes/2), strings.Repeat("z", maxLineRunes/2)
	cases := map[string]struct{ text, want string }{
		"the most lines":   {text: lines, want: lines},
		"one line more":    {text: lines + "\ny", want: lines + "\n..."},
		"the longest line": {text: start + end, want: start + end},
		"one rune more":    {text: start + "-" + end, want: start + " ... " + end},
	}

	for name, c := range cases {
		if got := shorten(c.text); got != c.want {
			t.Errorf("%s: shorten = %q, want %q", name, got, c.want)
		}
	}
}

func TestFaultQuotesItsGroupUpToALimit(t *testing.T) {
	group := testGroup{Group: alike(1, 1)}
	padding := maxJSONBytes - len(groupjson.AppendGroup(nil, group.Group))
	group.Members[0].ID += strings.Repeat("x", padding)

	if got := group.brief(); len(got) != maxJSONBytes {
		t.Errorf("brief at the limit = %q, want all %d bytes", got, maxJSONBytes)
	}

	group.Members[0].ID += "x"
	if got, want := group.brief(), "topics: 1, partitions: 1, members: 1;"; !strings.HasPrefix(got, want) {
		t.Errorf("brief above the limit = %q, want it to start with %q", got, want)
	}
}

// An assignor may return a PanicError with a stack of its own making.
func TestTrimStackCutsOnlyAtAPanic(t *testing.T) {
	const call = "main.assign\n\tmain.go:1"

	for _, stack := range []string{call, "panic({0x1})\n\tpanic.go:1\n" + call} {
		if got := trimStack(stack); got != call {
			t.Errorf("trimStack(%q) = %q, want %q", stack, got, call)
		}
	}
}

func TestPanicShowsOnlyTheAssignorsOwnCalls(t *testing.T) {
	// The checks call an assignor from a closure, which the stack leaves out.
	err := guard(func() error {
		panicsWithBug()
		return nil
	})

	// Each call has a line for the function and one for the file.
	lines := strings.Split(err.Error(), "\n")
	if len(lines) != 3 || lines[0] != "panics: bug" || !strings.HasSuffix(lines[1], ".panicsWithBug") {
		t.Errorf("guard = %v, want the panic and one call, of panicsWithBug", err)
	}
}

func panicsWithBug() { panic("bug") }

// funcCloser is an assignor whose Close runs a function.
type funcCloser struct {
	assignorFunc
	close func() error
}

func (c funcCloser) Close() error { return c.close() }

func TestFailureToCloseIsReported(t *testing.T) {
	fail := func() error { return errStrange }
	hang := func() error {
		time.Sleep(hangTime)
		return nil
	}
	cases := map[string]struct {
		close func() error
		ended bool // a timeout has ended the checks
		calls int32
		want  error
	}{
		"an error":                 {close: fail, calls: 2, want: errStrange},
		"an error after a timeout": {close: fail, ended: true, calls: 2, want: errStrange},
		"a hang":                   {close: hang, calls: 1, want: errHang},
		"a hang after a timeout":   {close: hang, ended: true, calls: 1},
	}

	virtual(t, func(t *testing.T) {
		for name, c := range cases {
			var calls atomic.Int32
			checks := checkerOn(Options{}, funcCloser{good, func() error {
				calls.Add(1)
				return c.close()
			}})
			checks.another()
			checks.another()
			checks.ended = c.ended

			err := checks.close()

			if !errors.Is(err, c.want) || calls.Load() != c.calls {
				t.Errorf("%s: close = %v after %d calls, want %v after %d", name, err, calls.Load(), c.want, c.calls)
			}
		}
	})
}
