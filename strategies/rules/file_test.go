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
	var log strings.Builder
	write("name: r\nlimit: 1\n")
	f, err := rules.Open(path, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	g := group(map[string]string{"a": "1", "b": "2"}, 1, 1, 1)

	steps := []struct {
		name   string
		change func()
		want   string
		logged string // part of the log, which must otherwise be empty
	}{
		{name: "the first rules", want: "a[2] b[1] limit[0]"},
		{
			name:   "valid new rules",
			change: func() { write("name: r\neligible: member.id == \"b\"\n") },
			want:   "a[] b[0 1 2]",
			logged: "rules reloaded",
		},
		{
			name:   "a misspelt field",
			change: func() { write("name: r\neligible: member.idd == \"a\"\n") },
			want:   "a[] b[0 1 2]",
			logged: `member has no field \"idd\"`,
		},
		{name: "the error is not logged again", want: "a[] b[0 1 2]"},
		{
			name:   "another wire name",
			change: func() { write("name: r\nwire: other\n") },
			want:   "a[] b[0 1 2]",
			logged: `the protocol name changed from \"r\" to \"other\"`,
		},
		{
			name:   "the file is removed",
			change: func() { _ = os.Remove(path) },
			want:   "a[] b[0 1 2]",
			logged: "keeping the old rules",
		},
		{name: "the file is still missing", want: "a[] b[0 1 2]"},
		{
			name:   "a rule that YAML reads as a tag",
			change: func() { write("name: r\neligible: ! (member.id == 'b')") },
			want:   "a[] b[0 1 2]",
			logged: "YAML drops",
		},
		{name: "that error is not logged again", want: "a[] b[0 1 2]"},
		{
			name:   "valid rules again",
			change: func() { write("name: r\ntogether: partition.topic\neligible: member.id == \"a\"") },
			want:   "a[0 1 2] b[]",
			logged: "rules reloaded",
		},
	}

	for _, step := range steps {
		if step.change != nil {
			step.change()
		}
		log.Reset()

		answer, err := f.Assign(t.Context(), g)
		if err != nil {
			t.Fatal(err)
		}

		if got := render(g, &answer); got != step.want {
			t.Errorf("%s: Assign = %s, want %s", step.name, got, step.want)
		}
		if got := log.String(); !strings.Contains(got, step.logged) || step.logged == "" && got != "" {
			t.Errorf("%s: log = %q, want %q", step.name, got, step.logged)
		}
	}

	if f.Name() != "r" {
		t.Errorf("Name = %q, want r", f.Name())
	}
	if got := f.Unit(g, &g.Topics[0], 0); got != "text t" {
		t.Errorf("Unit = %q, want %q", got, "text t")
	}
}

func TestOpenRefusesMissingFile(t *testing.T) {
	if _, err := rules.Open(filepath.Join(t.TempDir(), "r.yaml"), nil); err == nil {
		t.Error("Open = nil, want an error")
	}
}

// Unit uses the rules of the last assignment, even after a reload.
func TestUnitUsesRulesOfLastAssignment(t *testing.T) {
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

		// Asking for the signals reloads the file.
		write("name: r\ntogether: partition.number\nweight: partition.lag + 1\n")
		if got := strategy.SignalsOf(f); len(got) != 1 {
			t.Fatalf("SignalsOf = %q, want the one signal of the new rules", got)
		}

		if got := f.Unit(g, &g.Topics[0], 0); got != want {
			t.Errorf("Unit = %q, want %q", got, want)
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
			t.Errorf("PolicyVersion = %s, complete at %v, want another version that is not complete yet",
				version, complete)
		}

		time.Sleep(time.Second)
		write("name: r\nlimit: 1 +\n")
		version, _, err = f.PolicyVersion()
		if version != first || err == nil {
			t.Errorf("PolicyVersion = %s, %v, want %s and an error", version, err, first)
		}
	})
}

func TestEditWithSameSizeAndTimeIsNoticed(t *testing.T) {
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
		t.Errorf("Assign = %s, %v, want all partitions assigned", render(g, &answer), err)
	}
}
