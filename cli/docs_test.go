package cli

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/rules"
	_ "github.com/assignkit/assignkit/strategies/standard"
	"github.com/assignkit/assignkit/strategy"
)

// page reads a file, given its path from the repository root.
func page(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Every scenario in docs/reference/simulation.md runs, and its assertions hold.
// A YAML block with a name field is a rules file, and must parse.
func TestScenariosInDocs(t *testing.T) {
	standard, err := strategy.Parse("sticky")
	if err != nil {
		t.Fatal(err)
	}
	asserted := false
	const name = "docs/reference/simulation.md"
	for _, b := range regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(page(t, name), -1) {
		if regexp.MustCompile("(?m)^name: ").MatchString(b[1]) {
			if _, err := rules.Parse(name, []byte(b[1])); err != nil {
				t.Error(err)
			}
			continue
		}
		s, err := simulation.Read(name, strings.NewReader(b[1]))
		if err != nil {
			t.Error(err)
			continue
		}
		r, err := simulation.Run(t.Context(), s, "sticky", standard)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		failures, _, err := simulation.Assert(t.Context(), r, s.Assertions)
		if err != nil || len(failures) > 0 {
			t.Errorf("%s: %v, %+v", name, err, failures)
		}
		asserted = asserted || len(s.Assertions) > 0
	}
	if !asserted {
		t.Error("no scenario has assertions")
	}
}

// Every metric has a name in JSON, and docs/reference/simulation.md defines it.
func TestMetricsInDocs(t *testing.T) {
	text := page(t, "docs/reference/simulation.md")
	for _, field := range reflect.VisibleFields(reflect.TypeFor[strategy.Metrics]()) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name == "" || name == "-" || !strings.Contains(text, "`"+name+"`") {
			t.Errorf("%s: want docs/reference/simulation.md to explain %q", field.Name, name)
		}
	}
}

// standardNames is read before any test registers a strategy of its own.
var standardNames = strategy.Names()

// Every strategy is in the table of docs/assign/choose-a-strategy.md.
func TestStrategiesInDocs(t *testing.T) {
	for _, name := range standardNames {
		if !strings.Contains(page(t, "docs/assign/choose-a-strategy.md"), "\n| `"+name+"` |") {
			t.Errorf("docs/assign/choose-a-strategy.md has no row about %s, want one", name)
		}
	}
}

// The help of explain lists every strategy.Objective constant.
func TestObjectivesInDocs(t *testing.T) {
	text := page(t, "cli/internal/cmd/explain/command.go")
	source := page(t, "strategy/explanation.go")
	names := regexp.MustCompile(`(?m)^\tObjective\w+ +Objective = "(\w+)"`).FindAllStringSubmatch(source, -1)
	if len(names) < 10 {
		t.Fatalf("found %d objectives", len(names))
	}
	for _, name := range names {
		if !strings.Contains(text, "\n  "+name[1]+"  ") {
			t.Errorf("want the help of explain to list the objective %s", name[1])
		}
	}
}
