package rules_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

// Each example passes strategytest, also on the group of its scenario.
func TestRecipesFollowTheContract(t *testing.T) {
	tune.Slow(t)
	tune.NoRace(t, "it computes much")
	for _, name := range recipes(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, result := run(t, name, strategy.Cooperative)

			// Some labels come only with the members that join.
			largest := slices.MaxFunc(result.Steps, func(a, b simulation.Step) int {
				return len(a.Group.Members) - len(b.Group.Members)
			})
			checkContract(t, name+".yaml", largest.Group)
		})
	}
}

// So does each rules file in the manual.
func TestManualsRecipesFollowTheContract(t *testing.T) {
	tune.Slow(t)
	tune.NoRace(t, "it computes much")
	pages, err := filepath.Glob("../../docs/*/*.md")
	if err != nil {
		t.Fatal(err)
	}

	found := 0
	rulesFile := regexp.MustCompile("(?s)```yaml\n((?:#[^\n]*\n)*name: ([\\w-]+)\n.*?)```")
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}

		for _, block := range rulesFile.FindAllStringSubmatch(string(text), -1) {
			found++
			t.Run(strings.TrimSuffix(filepath.Base(page), ".md")+"/"+block[2], func(t *testing.T) {
				t.Parallel()
				path := filepath.Join(t.TempDir(), "rules.yaml")
				if err := os.WriteFile(path, []byte(block[1]), 0o600); err != nil {
					t.Fatal(err)
				}

				checkContract(t, path, nil)
			})
		}
	}
	if found < 5 {
		t.Errorf("found %d rules files, want at least 5", found)
	}
}

// checkContract allows unread partitions, which the rules must then explain.
func checkContract(t *testing.T, path string, like *strategy.Group) {
	t.Helper()
	assignor, err := rules.Load(path)
	if err != nil {
		t.Fatal(err)
	}

	checks := strategytest.Options{Like: like, Ineligible: true, Limit: true, Patience: time.Minute, Notes: t.Output()}
	if err := checks.Check(func() strategy.Assignor { return strategy.Cooperative(assignor) }); err != nil {
		t.Errorf("Check: %v\nwant no fault", err)
	}
}
