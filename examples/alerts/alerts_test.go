// Package alerts holds alerts for Prometheus and their tests.
package alerts

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

const alertsFile = "assignkit.yaml"

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatalf("reading %s: %v, want no error", path, err)
	}
	return string(text)
}

type alertRule struct {
	Alert, Record, Expr string
	Annotations         map[string]string
}

func allRules(t *testing.T) (rules []alertRule) {
	var file struct{ Groups []struct{ Rules []alertRule } }
	err := yaml.Unmarshal([]byte(readFile(t, alertsFile)), &file)
	if err != nil {
		t.Fatalf("parsing the alerts: %v, want no error", err)
	}
	for _, g := range file.Groups {
		rules = append(rules, g.Rules...)
	}
	return rules
}

func alertRules(t *testing.T) []alertRule {
	return slices.DeleteFunc(allRules(t), func(r alertRule) bool { return r.Alert == "" })
}

// Teams put their Git host's URL before each path, so it starts at the root.
func TestAlertsLinkToTheManual(t *testing.T) {
	manual := strings.ToLower(readFile(t, "../../docs/troubleshooting.md"))
	for _, r := range alertRules(t) {
		anchor, isPath := strings.CutPrefix(r.Annotations["runbook_url"], "docs/troubleshooting.md#")
		heading := "\n## " + strings.ReplaceAll(anchor, "-", " ") + "\n"
		if r.Annotations["summary"] == "" || !isPath || !strings.Contains(manual, heading) {
			t.Errorf("%s has %v, want a summary and the path of a section", r.Alert, r.Annotations)
		}
	}
}

// A test of package metrics compares the manual with the collector.
func TestAlertsUseDocumentedMetrics(t *testing.T) {
	manual := readFile(t, "../../docs/reference/metrics.md")
	metric := regexp.MustCompile(`assignkit_(?:consumer|plugin)_([a-z_]+)(:?)`)
	for _, m := range metric.FindAllStringSubmatch(readFile(t, alertsFile), -1) {
		if m[2] == "" && !strings.Contains(manual, "\n| `"+m[1]+"` |") { // a colon marks a recorded series
			t.Errorf("an alert uses %s, want a metric of docs/reference/metrics.md", m[0])
		}
	}
}
