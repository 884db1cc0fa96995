package simulation

import (
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

// small returns a scenario with three members. A fourth member joins, and then
// the first leaves.
func small() *Scenario {
	return &Scenario{
		Group: strategy.Group{
			Topics:  []strategy.Topic{{Name: "t", Partitions: 6}},
			Members: NewMembers(nil, 3),
		},
		Events: []Event{Join{Count: 1}, Leave{Members: []string{"member-1"}}},
	}
}

func mustRead(t *testing.T, text string) *Scenario {
	t.Helper()
	scenario, err := Read("x", strings.NewReader(text))
	if err != nil {
		t.Fatalf("Read = %v, want no error", err)
	}
	return scenario
}

// mustRun runs a scenario, with the assignor's name as the specification.
func mustRun(t *testing.T, scenario *Scenario, assignor strategy.Assignor) *Result {
	t.Helper()
	result, err := Run(t.Context(), scenario, assignor.Name(), assignor)
	if err != nil {
		t.Fatalf("Run = %v, want no error", err)
	}
	return result
}

func mustParse(t *testing.T, sources ...string) (assertions []*Assertion) {
	t.Helper()
	for _, source := range sources {
		assertion, err := ParseAssertion(source)
		if err != nil {
			t.Fatalf("ParseAssertion(%q) = %v, want no error", source, err)
		}
		assertions = append(assertions, assertion)
	}
	return assertions
}

// failuresOf checks the assertions in sources after each step of a result.
func failuresOf(t *testing.T, result *Result, sources ...string) []Failure {
	t.Helper()
	failures, _, err := Assert(t.Context(), result, mustParse(t, sources...))
	if err != nil {
		t.Fatalf("Assert(%q) = %v, want no error", sources, err)
	}
	return failures
}
