package strategytest

import (
	"bytes"
	"maps"
	"os"
	"regexp"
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
