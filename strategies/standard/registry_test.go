package standard_test

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/strategy"
)

// specOf adds an argument to the name of a strategy that needs one.
func specOf(t *testing.T, name string) string {
	t.Helper()
	argument := map[string]string{"rules": ":../rules/testdata/lag.yaml"}[name]
	if d, _ := strategy.Lookup(name); d.Argument != "" && argument == "" {
		t.Fatalf("%s has no argument to be tested with, want one in specOf", name)
	}
	return name + argument
}

func newAssignor(t *testing.T, name string) strategy.Assignor {
	t.Helper()
	a, err := strategy.Parse(specOf(t, name))
	if err != nil {
		t.Fatalf("Parse = %v, want no error", err)
	}
	t.Cleanup(func() { _ = strategy.Close(a) })
	return a
}

// Without a Balance, the tools show "-" for regret and excess.
func TestEveryStrategyHasBalance(t *testing.T) {
	table, _ := drawConstrained(1, 3, 3)
	for _, name := range strategy.Names() {
		a := newAssignor(t, name)
		balancer, ok := strategy.As[strategy.Balancer](a)
		if !ok {
			t.Errorf("%s has no method Balance, want one as in strategies/roundrobin", name)
			continue
		}

		b, err := balancer.Balance(t.Context(), table)
		if err != nil || b.Assignor != a.Name() {
			t.Errorf("%s: Balance.Assignor = %q, %v, want its Name, %q", name, b.Assignor, err, a.Name())
		}
	}
}

// This reads the source, because Parse gives no hint for a registered name.
func TestEveryStrategyHasImportHint(t *testing.T) {
	source, err := os.ReadFile("../../strategy/spec.go")
	if err != nil {
		t.Fatalf("ReadFile = %v, want no error", err)
	}
	hint := regexp.MustCompile(`(?s)func strategyHint.*?\n}`).FindString(string(source))

	for _, name := range strategy.Names() {
		if !strings.Contains(hint, strconv.Quote(name)) {
			t.Errorf("Parse suggests no import for %q, want that name in strategyHint of strategy/spec.go", name)
		}
	}
}

func TestEveryStrategyKeepsItsNameInTraces(t *testing.T) {
	for _, name := range strategy.Names() {
		if d, _ := strategy.Lookup(name); d.Argument != "" {
			continue // the user chooses its protocol name
		}

		protocol := newAssignor(t, name).Name()
		line := &trace.Rebalance{Time: time.Unix(1, 0), Group: "g", Generation: 1, Member: "m", Assignor: protocol}
		var a trace.Anonymiser
		a.Learn(line)

		if got := a.Line(line).Assignor; got != protocol {
			t.Errorf("Line hides %q, want that name in public of internal/format/trace/anonymise.go", protocol)
		}
	}
}
