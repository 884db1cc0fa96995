//go:build python

package python_test

import (
	"context"
	_ "embed"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/pythontest"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/python"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

//go:embed testdata/large.py
var largeGroupScript string

// The project is made of only the template and the embedded files.
func TestTemplateBuildsAWorkingPlugin(t *testing.T) {
	pythontest.Use(t)
	project := t.TempDir()
	write := func(from fs.FS) {
		t.Helper()
		err := fs.WalkDir(from, ".", func(at string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			data, err := fs.ReadFile(from, at)
			if err != nil {
				return err
			}
			to := filepath.Join(project, filepath.FromSlash(strings.TrimSuffix(at, ".tmpl")))
			if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
				return err
			}
			return os.WriteFile(to, []byte(strings.ReplaceAll(string(data), "{{"+".Name}}", "little-one")), 0o600)
		})
		if err != nil {
			t.Fatal(err)
		}
	}

	write(os.DirFS("../../cli/internal/cmd/plugin/templates/python"))
	write(python.Files)

	path := filepath.Join(project, "plugins", "assignor-little-one")
	if out := pythontest.Alone(t, project, "-m", "unittest"); !strings.Contains(out, "\nOK") {
		t.Errorf("python3 -m unittest printed\n%s\nwant OK", out)
	}
	t.Log(pythontest.Alone(t, project, "-c", largeGroupScript))

	pythontest.Alone(t, project, "-m", "assignkit_plugin.build", path)
	cfg := plugin.Config{Private: t.TempDir(), StartTimeout: patience, CallTimeout: patience}
	assignor, err := plugin.Unlocked(context.Background(), cfg, path, pythontest.Environment)

	if err != nil {
		t.Fatal(err)
	}
	defer assignor.Close()

	if assignor.Name() != "cooperative-little-one" || assignor.Protocol() != strategy.ProtocolCooperative {
		t.Errorf("Name, Protocol = %q, %v, want cooperative-little-one, cooperative",
			assignor.Name(), assignor.Protocol())
	}
	checkJoin(t, assignor)
	checkSettles(t, assignor)
	for seed := range uint64(10) {
		compareHistory(t, assignor, strategy.Choose("little-one", functions["capacity"]), "group", seed)
	}
	strategytest.Options{Patience: time.Minute}.Run(t,
		func() strategy.Assignor { return pythontest.Shared{Assignor: assignor} })
}

// checkJoin checks that a fourth member takes one partition from each of three,
// and that the first round names it, as a hand-over needs.
func checkJoin(t *testing.T, a strategy.Assignor) {
	t.Helper()
	g := &strategy.Group{Generation: 2, Topics: []strategy.Topic{{Name: "orders", Partitions: 12}}}
	for i, id := range []string{"a", "b", "c"} {
		p := int32(4 * i)
		g.Members = append(g.Members, strategy.Member{
			ID: id, Topics: []string{"orders"}, Generation: 1,
			Owned: []strategy.TopicPartitions{{Topic: "orders", Partitions: []int32{p, p + 1, p + 2, p + 3}}},
		})
	}
	g.Members = append(g.Members, strategy.Member{ID: "d", Topics: []string{"orders"}})

	got, err := a.Assign(t.Context(), g)
	if err != nil {
		t.Fatal(err)
	}

	var want []strategy.Unassigned
	for _, p := range []int32{3, 7, 11} {
		want = append(want, strategy.Unassigned{
			Topic: "orders", Partition: p, Reason: strategy.ReasonWithheld, For: "d",
		})
	}
	if !slices.Equal(got.Unassigned, want) {
		t.Errorf("Unassigned = %v, want %v", got.Unassigned, want)
	}
}

// checkSettles checks a group that takes more than ten passes to even out.
func checkSettles(t *testing.T, a strategy.Assignor) {
	t.Helper()
	g := &strategy.Group{Generation: 2}
	for i := range 20 { // a chain in which each member shares a topic with the next
		name := string(rune('a' + i))
		g.Topics = append(g.Topics, strategy.Topic{Name: name, Partitions: int32(20 + 40*i)})
		g.Members = append(g.Members, strategy.Member{ID: name, Topics: []string{name, string(rune('b' + i))}})
	}

	first, err := a.Assign(t.Context(), g)
	if err != nil {
		t.Fatal(err)
	}

	for i := range g.Members {
		g.Members[i].Owned = first.Members[g.Members[i].ID]
	}
	second, err := a.Assign(t.Context(), g)
	if err != nil || first.Stopped != "" || second.Withholds() {
		t.Errorf("error, Stopped, moves in the next rebalance = %v, %q, %d, want none",
			err, first.Stopped, len(second.Unassigned))
	}
}
