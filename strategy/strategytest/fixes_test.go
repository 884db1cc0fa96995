package strategytest

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

// Each piece of advice has a mistake that gets it, and whose twin follows it.
func TestEveryAdviceIsFollowed(t *testing.T) {
	advice := slices.AppendSeq(slices.Collect(maps.Values(violationFixes)), maps.Values(functionFixes))
	for _, r := range rules {
		advice = append(advice, r.fix)
	}

	for _, fix := range advice {
		if fix != "" && !slices.ContainsFunc(mistakes, func(m mistake) bool { return m.fix == fix }) {
			t.Errorf("no mistake gets the advice %q, want one", fix)
		}
	}

	// Constants cannot be listed at run time, so go by their names.
	source, err := os.ReadFile("fixes.go")
	if err != nil {
		t.Fatal(err)
	}
	table, err := os.ReadFile("mistakes_test.go")
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range regexp.MustCompile(`\bfix[A-Z]\w+`).FindAll(source, -1) {
		if !bytes.Contains(table, name) {
			t.Errorf("no mistake gets the advice %s, want one", name)
		}
	}
}

// "plugin test" does not know a plugin's language.
func TestConstraintFixSuitsGoAndPython(t *testing.T) {
	fix := violationFixes[strategy.RuleConstraint]
	for _, want := range []string{"strategy.ChooseWithin", "assignkit_plugin.Chooser"} {
		if !strings.Contains(fix, want) {
			t.Errorf("fix = %q, want it to name %q", fix, want)
		}
	}
}

func ofFunction(f func(strategy.Choice) *strategy.Member) func() strategy.Assignor {
	return always(strategy.Choose("f", f))
}

func TestFaultsSpeakOfTheFunction(t *testing.T) {
	_, _, line, _ := runtime.Caller(0)
	err := Check(ofFunction(func(c strategy.Choice) *strategy.Member { return c.Members[c.Partition] }))

	if err == nil {
		t.Fatal("Check passed, want a fault")
	}
	text := err.Error()
	place := fmt.Sprintf("fixes_test.go:%d", line+1)
	for _, want := range []string{place, "Partition: 1, Members: [a]", "have the function return"} {
		if !strings.Contains(text, want) {
			t.Errorf("Check = %s, want it to contain %q", text, want)
		}
	}
	if strings.Contains(text, "Assign") || strings.Count(text, "\n") > 5 {
		t.Errorf("Check = %s, want at most six lines, without Assign or Assignment", text)
	}
}

func TestFaultsSpeakOfTheConstraints(t *testing.T) {
	within := strategy.ConstraintsFunc(func(*strategy.Table) strategy.Constraints { panic("bug") })
	first := func(c strategy.Choice) *strategy.Member { return c.Members[0] }

	err := Check(always(strategy.ChooseWithin("f", within, first)))

	for _, want := range []string{"the constraints panic: bug", "fixes_test.go:", "have the constraints work"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Check = %v, want an error with %q", err, want)
		}
	}
}
