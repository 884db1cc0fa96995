package main

import (
	"bytes"
	"io"
	"log"
	"os"
	"regexp"
	"strings"
	"testing"
)

// The test binary also serves as the child processes.
func TestMain(m *testing.M) {
	runIfChild()
	os.Exit(m.Run())
}

func newRunner(t *testing.T, args ...string) *runner {
	t.Helper()
	opts, err := parse(args, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	return &runner{options: opts, progress: log.New(t.Output(), "", 0)}
}

func TestUsage(t *testing.T) {
	for _, c := range []struct {
		args string
		code int
		says string
	}{
		{"-client (", exitUsage, "-client: error parsing regexp"},
		{"-scenario (", exitUsage, "-scenario: error parsing regexp"},
		{"-reader (", exitUsage, "-reader: error parsing regexp"},
		{"-n 0", exitUsage, "must be at least 1"},
		{"-brokers 0", exitUsage, "must be at least 1"},
		{"-heartbeat -1s", exitUsage, "-heartbeat must not be negative"},
		{"-chart c.svg -scenario leave", exitUsage, "-chart draws scenario join"},
		{"join", exitUsage, "only flags are taken"},
		{"-nonsense", exitUsage, "-nonsense"},
		{"-scenario flood", exitUsage, "no such scenario; there are join, leave, "},
		{"-h", exitOK, "-live-heap"},
	} {
		var out, stderr bytes.Buffer
		code := run(t.Context(), strings.Fields(c.args), &out, &stderr)
		if code != c.code || !strings.Contains(stderr.String(), c.says) || out.Len() > 0 {
			t.Errorf("%s: exit %d with %q and %q; want %d with only %q", c.args, code, &out, &stderr, c.code, c.says)
		}
	}
}

func TestReadmeNamesAllScenarios(t *testing.T) {
	readme, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range scenarioNames() {
		if strings.HasPrefix(name, "memory") {
			name = strings.TrimSuffix(name, "-zstd")
		}
		if !regexp.MustCompile(`(?m)^\| ([^|]*, )?` + name + `[, ]`).Match(readme) {
			t.Errorf("README.md does not describe %s; want a row for it", name)
		}
	}
}

func wantTable(t *testing.T, got table, want string) {
	t.Helper()
	want = strings.TrimPrefix(want, "\n")
	if got.String() != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
