package standard_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	_ "github.com/assignkit/assignkit/strategies/standard"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

func TestImportsEveryStrategy(t *testing.T) {
	source, err := os.ReadFile("standard.go")
	if err != nil {
		t.Fatal(err)
	}
	siblings, err := os.ReadDir("..")
	if err != nil {
		t.Fatal(err)
	}

	for _, dir := range siblings {
		name := dir.Name()
		if name == "standard" || name == "internal" {
			continue
		}
		if !strings.Contains(string(source), `"github.com/assignkit/assignkit/strategies/`+name+`"`) {
			t.Errorf("standard.go does not import strategies/%s, want a blank import", name)
		}
	}
}

func TestEveryStrategyHasSummary(t *testing.T) {
	for _, name := range strategy.Names() {
		if d, _ := strategy.Lookup(name); d.Summary == "" {
			t.Errorf("%s has no Summary, want one in its Definition", name)
		}
	}
}

// TestConformance checks each registered strategy against the assignor
// contract, both eager and cooperative.
func TestConformance(t *testing.T) {
	tune.NoRace(t, "it computes much, on one goroutine")

	specs := []string{"sticky?tolerance=1&cooperative", "sticky?per_topic"}
	for _, name := range strategy.Names() {
		spec := specOf(t, name)
		specs = append(specs, spec, spec+"?cooperative")
	}

	for _, spec := range specs {
		t.Run(spec, func(t *testing.T) {
			tune.Sample(t)
			t.Parallel()

			strategytest.Options{Patience: time.Minute}.Run(t, func() strategy.Assignor {
				a, err := strategy.Parse(spec)
				if err != nil {
					t.Fatal(err)
				}
				return a
			})
		})
	}
}
