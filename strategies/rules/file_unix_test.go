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
	var told strings.Builder
	f, err := rules.Open(path, slog.New(slog.NewTextHandler(&told, nil)))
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
	if got := render(g, &answer); got != "a[2] b[1] limit[0]" || told.Len() > 0 {
		t.Errorf("got %s, told %q", got, told.String())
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
	var told strings.Builder
	write(path, "name: r\n")
	f, err := rules.Open(path, slog.New(slog.NewTextHandler(&told, nil)))
	must(err)
	g := group(map[string]string{"a": "1", "b": "2"}, 1, 1, 1)
	const (
		all   = "a[0 1] b[2]"
		justA = "a[0 1 2] b[]"
		justB = "a[] b[0 1 2]"
	)
	steps := []struct {
		what      string
		change    func()
		want, say string
	}{
		{"pipe", func() { must(os.Remove(path)); must(syscall.Mkfifo(path, 0o600)) }, all, "is not a regular file"},
		{"folder", func() { must(os.Remove(path)); must(os.Mkdir(path, 0o700)) }, all, ""},
		{"loop", func() { must(os.Remove(path)); must(os.Symlink(path, path)) }, all, "keeping the old rules"},
		{"file", func() { must(os.Remove(path)); write(path, "name: r\neligible: member.id == \"b\"\n") }, justB,
			"rules reloaded"},
		{"another of the same size and time", func() {
			info, err := os.Stat(path)
			must(err)
			write(path+".new", "name: r\neligible: member.id == \"a\"\n")
			must(os.Chtimes(path+".new", info.ModTime(), info.ModTime()))
			must(os.Rename(path+".new", path))
		}, justA, "rules reloaded"},
		{"secret", func() { write(path, "name: r\neligible: member.id != \"a\"\n"); must(os.Chmod(path, 0)) }, justA, "permission denied"},
		{"secret as before", func() {}, justA, ""},
		{"no secret any more", func() { must(os.Chmod(path, 0o600)) }, justB, "rules reloaded"},
	}
	if os.Geteuid() == 0 { // root ignores file permissions, so omit those steps
		steps = steps[:5]
	}
	for _, step := range steps {
		step.change()
		told.Reset()
		answer, err := f.Assign(t.Context(), g)
		must(err)
		if got := render(g, &answer); got != step.want || !strings.Contains(told.String(), step.say) || step.say == "" && told.Len() > 0 {
			t.Errorf("%s: got %s, told %q, want %s, %q", step.what, got, told.String(), step.want, step.say)
		}
	}
}
