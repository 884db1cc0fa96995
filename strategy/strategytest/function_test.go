package strategytest

import (
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func ofFunction(f func(strategy.Choice) *strategy.Member) func() strategy.Assignor {
	return always(strategy.Choose("f", f))
}

func TestFaultsSpeakOfTheFunction(t *testing.T) {
	err := Check(ofFunction(func(c strategy.Choice) *strategy.Member { return c.Members[c.Partition] }))

	if err == nil {
		t.Fatal("Check passed, want a fault")
	}
	text := err.Error()
	for _, want := range []string{"function_test.go:15", "Partition: 1, Members: [a]", "have the function return"} {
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

	for _, want := range []string{"the constraints panic: bug", "function_test.go:", "have the constraints work"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Check = %v, want an error with %q", err, want)
		}
	}
}
