package rules_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// writer returns a function that replaces the rules file.
func writer(t *testing.T, path string) func(text string) {
	return func(text string) {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// A valid new file applies from the next assignment. An invalid one is logged
// once, and the old rules stay.
func TestFileIsReplaced(t *testing.T) {
	path := filepath.Join(t.TempDir(), "r.yaml")
	write := writer(t, path)
	var told strings.Builder
	write("name: r\nlimit: 1\n")
	f, err := rules.Open(path, slog.New(slog.NewTextHandler(&told, nil)))
	if err != nil {
		t.Fatal(err)
	}
	g := group(map[string]string{"a": "1", "b": "2"}, 1, 1, 1)
	for _, step := range []struct {
		change    func()
		want, say string
	}{
		{func() {}, "a[2] b[1] limit[0]", ""},
		{func() { write("name: r\neligible: member.id == \"b\"\n") }, "a[] b[0 1 2]", "rules reloaded"},
		{func() { write("name: r\neligible: member.idd == \"a\"\n") }, "a[] b[0 1 2]", `member has no field \"idd\"`},
		{func() {}, "a[] b[0 1 2]", ""},
		{func() { write("name: r\nwire: other\n") }, "a[] b[0 1 2]", `the wire name is now \"other\"`},
		{func() { _ = os.Remove(path) }, "a[] b[0 1 2]", "keeping the old rules"},
		{func() {}, "a[] b[0 1 2]", ""},
		{func() { write("name: r\neligible: ! (member.id == 'b')") }, "a[] b[0 1 2]", "YAML drops"},
		{func() {}, "a[] b[0 1 2]", ""},
		{func() { write("name: r\ntogether: partition.topic\neligible: member.id == \"a\"") }, "a[0 1 2] b[]",
			"rules reloaded"},
	} {
		step.change()
		told.Reset()
		answer, err := f.Assign(t.Context(), g)
		if err != nil {
			t.Fatal(err)
		}
		if got := render(g, &answer); got != step.want || !strings.Contains(told.String(), step.say) || step.say == "" && told.Len() > 0 {
			t.Errorf("got %s, told %q, want %s, %q", got, told.String(), step.want, step.say)
		}
	}
	if f.Name() != "r" || f.Unit(g, &g.Topics[0], 0) != "text t" {
		t.Error(f.Name(), f.Unit(g, &g.Topics[0], 0))
	}
	if _, err := rules.Open(path+"x", nil); err == nil {
		t.Error("a file that is not there is opened")
	}
}

// Unit uses the rules of the last assignment, even after a reload.
func TestUnitsOfTheAnswer(t *testing.T) {
	path := filepath.Join(t.TempDir(), "r.yaml")
	write := writer(t, path)
	write("name: r\ntogether: partition.topic\n")
	f, err := rules.Open(path, quiet)
	if err != nil {
		t.Fatal(err)
	}
	g := group(map[string]string{"a": "1"}, 1)
	for _, want := range []string{"text t", "0"} {
		if _, err := f.Assign(t.Context(), g); err != nil {
			t.Fatal(err)
		}
		write("name: r\ntogether: partition.number\nweight: partition.lag + 1\n")
		if got := strategy.SignalsOf(f); len(got) != 1 {
			t.Fatalf("it looks at %q", got)
		}
		if got := f.Unit(g, &g.Topics[0], 0); got != want {
			t.Errorf("the unit is %q, want %q", got, want)
		}
	}
}

// A file that is written in place is valid at first, and then has an error.
func TestBeginningOfAnInvalidFileIsNotKept(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "r.yaml")
		write := writer(t, path)
		write("name: r\nlimit: 1\n")
		f, err := rules.Open(path, quiet)
		if err != nil {
			t.Fatal(err)
		}
		const first = "639725611811" // the start of what sha256sum prints
		write("name: r\n")
		version, complete, _ := f.PolicyVersion()
		if version == first || !complete.After(time.Now()) {
			t.Errorf("got %s, complete at %v; want another version that is not complete yet", version, complete)
		}
		time.Sleep(time.Second)
		write("name: r\nlimit: 1 +\n")
		version, _, err = f.PolicyVersion()
		if version != first || err == nil {
			t.Errorf("got %s and %v, want %s and an error", version, err, first)
		}
	})
}

func TestEditOfTheSameSizeAndTime(t *testing.T) {
	path := filepath.Join(t.TempDir(), "r.yaml")
	write := func(text string) {
		writer(t, path)(text)
		if err := os.Chtimes(path, time.Unix(1, 0), time.Unix(1, 0)); err != nil {
			t.Fatal(err)
		}
	}
	write("name: r\nlimit: 1\n")
	f, err := rules.Open(path, quiet)
	if err != nil {
		t.Fatal(err)
	}
	write("name: r\nlimit: 2\n")
	g := group(map[string]string{"a": "1", "b": "2"}, 1, 1, 1)
	answer, err := f.Assign(t.Context(), g)
	if err != nil || len(answer.Unassigned) > 0 {
		t.Errorf("got %s and %v, want all partitions assigned", render(g, &answer), err)
	}
}
