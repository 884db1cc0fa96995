//go:build unix

package rules_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/assignkit/assignkit/strategies/rules"
)

// If the rules file is a pipe, Open reads it once and it is never reloaded.
func TestFileIsPipe(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	written := make(chan error, 1)
	go func() { written <- os.WriteFile(path, []byte("name: r\nlimit: 1\n"), 0o600) }()

	var log strings.Builder
	f, err := rules.Open(path, slog.New(slog.NewTextHandler(&log, nil)))
	if err := <-written; err != nil {
		t.Fatal(err)
	}
	if err != nil {
		t.Fatal(err)
	}

	g := group(map[string]string{"a": "1", "b": "2"}, 1, 1, 1)
	answer, err := f.Assign(t.Context(), g)
	if err != nil {
		t.Fatal(err)
	}

	if got, want := render(g, &answer), "a[2] b[1] limit[0]"; got != want {
		t.Errorf("Assign = %s, want %s", got, want)
	}
	if log.Len() > 0 {
		t.Errorf("log = %q, want nothing", log.String())
	}
}

// The old rules stay in effect while the file is unreadable.
func TestFileCannotBeRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "r.yaml")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	write := func(to, text string) { must(os.WriteFile(to, []byte(text), 0o600)) }

	var log strings.Builder
	write(path, "name: r\n")
	f, err := rules.Open(path, slog.New(slog.NewTextHandler(&log, nil)))
	must(err)
	g := group(map[string]string{"a": "1", "b": "2"}, 1, 1, 1)

	const (
		all   = "a[0 1] b[2]"
		justA = "a[0 1 2] b[]"
		justB = "a[] b[0 1 2]"
	)
	steps := []struct {
		name         string
		change       func()
		want, logged string
	}{
		{
			name: "pipe",
			change: func() {
				must(os.Remove(path))
				must(syscall.Mkfifo(path, 0o600))
			},
			want:   all,
			logged: "is not a regular file",
		},
		{
			name: "directory",
			change: func() {
				must(os.Remove(path))
				must(os.Mkdir(path, 0o700))
			},
			want: all,
		},
		{
			name: "symbolic link to itself",
			change: func() {
				must(os.Remove(path))
				must(os.Symlink(path, path))
			},
			want:   all,
			logged: "keeping the old rules",
		},
		{
			name: "file",
			change: func() {
				must(os.Remove(path))
				write(path, "name: r\neligible: member.id == \"b\"\n")
			},
			want:   justB,
			logged: "rules reloaded",
		},
		{
			name: "another of the same size and time",
			change: func() {
				info, err := os.Stat(path)
				must(err)
				write(path+".new", "name: r\neligible: member.id == \"a\"\n")
				must(os.Chtimes(path+".new", info.ModTime(), info.ModTime()))
				must(os.Rename(path+".new", path))
			},
			want:   justA,
			logged: "rules reloaded",
		},
		{
			name: "no permission",
			change: func() {
				write(path, "name: r\neligible: member.id != \"a\"\n")
				must(os.Chmod(path, 0))
			},
			want:   justA,
			logged: "permission denied",
		},
		{name: "still no permission", want: justA},
		{
			name:   "permission again",
			change: func() { must(os.Chmod(path, 0o600)) },
			want:   justB,
			logged: "rules reloaded",
		},
	}
	if os.Geteuid() == 0 { // root ignores file permissions, so omit those steps
		steps = steps[:5]
	}

	for _, step := range steps {
		if step.change != nil {
			step.change()
		}
		log.Reset()

		answer, err := f.Assign(t.Context(), g)
		must(err)

		if got := render(g, &answer); got != step.want {
			t.Errorf("%s: Assign = %s, want %s", step.name, got, step.want)
		}
		if got := log.String(); !strings.Contains(got, step.logged) || step.logged == "" && got != "" {
			t.Errorf("%s: log = %q, want %q", step.name, got, step.logged)
		}
	}
}
