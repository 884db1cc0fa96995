//go:build e2e

package conformance

import (
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/cli"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/golden"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin"
	_ "github.com/assignkit/assignkit/strategies/standard"
	"github.com/assignkit/assignkit/strategy"
)

const root = "../../../"

var plugins string // the folder of the test plugin

func TestMain(m *testing.M) {
	strategy.Register("plugin", plugin.Definition(plugin.Config{
		Logger:       slog.New(slog.DiscardHandler),
		StartTimeout: time.Minute, CallTimeout: time.Minute,
	}))
	tune.Parallel(4)
	embeddedtest.Main(m)
}

// The table in docs/assign/use-in-other-clients.md holds the expected outcomes.
// If a feature neither works nor causes a warning, the test fails even with
// -update.
func TestTable(t *testing.T) {
	buildPlugin(t)
	t.Run("plain", func(t *testing.T) { checkTable(t, false) })
	t.Run("wrapped", func(t *testing.T) { checkTable(t, true) })
}

func checkTable(t *testing.T, wraps bool) {
	dir, rows := t.TempDir(), make([][]string, len(features))
	t.Run("cells", func(t *testing.T) {
		for i, f := range features {
			rows[i] = make([]string, len(hosts))
			for k, h := range hosts {
				if e, ok := f.external[h.name]; ok {
					if !strings.Contains(read(t, e.file), " "+e.function+"(") {
						t.Errorf("%s in %s: %s has no test %s", f.name, h.name, e.file, e.function)
					}
					rows[i][k] = e.outcome
					continue
				}
				rows[i][k] = f.except[h.name]
				if rows[i][k] != "" {
					continue
				}
				t.Run(f.name+"/"+h.name, func(t *testing.T) {
					if !f.serial {
						t.Parallel()
					}
					// Keep the test's name out of the path. If logged, such a
					// path could be mistaken for the expected warning.
					c := &cell{T: t, host: h, dir: fmt.Sprintf("%s/%d-%d", dir, i, k), topic: "t", tier: "gold"}
					c.wraps = wraps
					c.must(os.Mkdir(c.dir, 0o700))
					defer c.update(func() { t.Log(&c.log) })
					rows[i][k] = f.test(c)
				})
			}
		}
	})
	if !slices.Contains(slices.Concat(rows...), "") { // a cell is empty if its subtest failed or did not run
		const page = "docs/assign/use-in-other-clients.md"
		part := regexp.MustCompile(`(?s)<!-- hosts[^>]*-->\n(.*?)<!-- end -->`).FindStringSubmatchIndex(read(t, page))
		golden.Check(t, root+page, read(t, page)[:part[2]]+format(rows)+read(t, page)[part[3]:])
	}
}

// format merges neighbouring rows with the same outcomes.
func format(rows [][]string) string {
	header := []string{"Feature"}
	for _, h := range hosts {
		header = append(header, h.name)
	}
	lines := []string{"\n| " + strings.Join(header, " | ") + " |", "|---|" + strings.Repeat("---|", len(hosts))}
	var names []string
	for i, row := range rows {
		names = append(names, features[i].name)
		if i+1 == len(rows) || !slices.Equal(row, rows[i+1]) {
			lines, names = append(lines, "| "+strings.Join(names, ", ")+" | "+strings.Join(row, " | ")+" |"), nil
		}
	}
	return strings.Join(lines, "\n") + "\n\n"
}

func TestTableIsComplete(t *testing.T) {
	var names []string
	for files, pattern := range map[string]string{
		"docs/reference/rules.md": "(?m)^\\| `(\\w+\\.\\w+)` \\|", // generated from the list of rule variables
		"strategy/*.go":           `// (\w+) is an optional interface for an \[Assignor\]`,
	} {
		found := regexp.MustCompile(pattern).FindAllStringSubmatch(read(t, files), -1)
		if len(found) == 0 {
			t.Errorf("found no features in %s", files)
		}
		for _, match := range found {
			names = append(names, match[1])
		}
	}
	for _, name := range strategy.Names() {
		d, _ := strategy.Lookup(name)
		for _, p := range d.Parameters {
			names = append(names, p.Name)
		}
	}
	for _, name := range names {
		exempt := name == "broken" || name == "constrained" // these belong to the test-only probe strategy
		covers := func(f feature) bool { return strings.Contains(f.name, "`"+name+"`") }
		if !exempt && !slices.ContainsFunc(features, covers) {
			t.Errorf("%s has no row", name)
		}
	}
}

func read(t *testing.T, pattern string) string {
	files, _ := filepath.Glob(root + pattern)
	var all []byte
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, data...)
	}
	return string(all)
}

func buildPlugin(t *testing.T) {
	plugins = t.TempDir()
	path := filepath.Join(plugins, "assignor-dealer")
	build := exec.CommandContext(t.Context(), "go", "build", "-o", path, root+"internal/testkit/testplugin")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	lockPlugin(t, path)
}

func lockPlugin(t *testing.T, path string) {
	args := []string{"plugin", "lock", "--timeout=30s", "--start-timeout=30s", path}
	if cli.Main(t.Context(), args, cli.Streams{Out: t.Output(), Err: t.Output()}) != 0 {
		t.Fatal("locking the plugin failed")
	}
}
