package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/internal/testkit/golden"
)

// The workloads and metrics in docs/assignctl/compare-strategies.md must match
// the code.
func TestDocs(t *testing.T) {
	file := filepath.Join("..", "..", "..", "..", "docs", "assignctl", "compare-strategies.md")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	page := string(text)
	for name, content := range map[string]string{"profiles": profilesTable(), "grid": gridTable(), "figures": figuresTable()} {
		part := regexp.MustCompile(`(?s)(<!-- ` + name + `[^>]*-->\n).*?(<!-- end -->)`)
		if len(part.FindAllString(page, -1)) != 1 {
			t.Fatalf("%s has no place for %s", file, name)
		}
		page = part.ReplaceAllStringFunc(page, func(old string) string {
			m := part.FindStringSubmatch(old)
			return m[1] + "\n" + content + "\n" + m[2]
		})
	}
	golden.Check(t, file, page)
	for _, field := range reflect.VisibleFields(reflect.TypeFor[bench.Step]()) {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" && !strings.Contains(page, "`"+name+"`") {
			t.Errorf("%s does not explain the field %s of a step", file, name)
		}
	}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[bench.Total]()) {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" && !strings.Contains(page, "`"+name+"`") {
			t.Errorf("%s does not explain the field %s of a total", file, name)
		}
	}
}

func profilesTable() string {
	var b strings.Builder
	b.WriteString("| Workload | Description | Source |\n|---|---|---|\n")
	for _, w := range bench.Profiles() {
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", w.Name, w.Summary, w.Source)
	}
	return b.String()
}

// gridTable returns a Markdown table that counts the groups in [bench.Grid] by
// kind of subscription.
func gridTable() string {
	type count struct{ all, skewed, racks int }
	counts := map[bench.Subscriptions]*count{}
	var order []bench.Subscriptions
	for _, s := range bench.Grid() {
		c := counts[s.Subscriptions]
		if c == nil {
			c = &count{}
			counts[s.Subscriptions] = c
			order = append(order, s.Subscriptions)
		}
		c.all++
		if s.Skewed {
			c.skewed++
		}
		if s.Racks > 0 {
			c.racks++
		}
	}
	var b strings.Builder
	b.WriteString("| Workloads | Groups | With skewed topics | With racks |\n|---|---|---|---|\n")
	for _, name := range order {
		c := counts[name]
		fmt.Fprintf(&b, "| `grid/%s` | %d | %d | %d |\n", name, c.all, c.skewed, c.racks)
	}
	return b.String()
}

// figuresTable lists the metrics, grouped by whether lower or higher values are
// better. The metrics themselves are defined in the command's help.
func figuresTable() string {
	fields := map[string][]string{}
	for _, f := range figures {
		better := "Neither"
		switch {
		case f.lower:
			better = "Lower"
		case f.higher:
			better = "Higher"
		}
		field := "`" + f.name + "`"
		if !strings.EqualFold(strings.ReplaceAll(f.name, "_", " "), f.title) {
			field += " (" + f.title + ")"
		}
		fields[better] = append(fields[better], field)
	}
	var b strings.Builder
	b.WriteString("| Better | Fields |\n|---|---|\n")
	for _, better := range []string{"Lower", "Higher", "Neither"} {
		fmt.Fprintf(&b, "| %s | %s |\n", better, strings.Join(fields[better], ", "))
	}
	return b.String()
}
