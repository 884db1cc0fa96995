package apitest

import (
	"bytes"
	"log/slog"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/format/trace"
)

// Log collects log output.
type Log struct {
	mu   sync.Mutex
	text strings.Builder
}

// Write implements [io.Writer].
func (l *Log) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

// String returns the output so far.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// Count returns how often a text occurs in the log.
func (l *Log) Count(what string) int { return strings.Count(l.String(), what) }

// HasInOrder checks that lines match the expressions, in that order.
func (l *Log) HasInOrder(t *testing.T, lines ...string) {
	t.Helper()
	rest := l.String()
	for _, line := range lines {
		at := regexp.MustCompile(line).FindStringIndex(rest)
		if at == nil {
			t.Fatalf("want a further line that matches %s, got:\n%s", line, l)
		}
		rest = rest[at[1]:]
	}
}

// HasLines checks how many lines contain the text.
func (l *Log) HasLines(t *testing.T, text string, want int) {
	t.Helper()
	got := l.Count(text)
	if got != want {
		t.Errorf("lines with %q = %d, want %d:\n%s", text, got, want, l)
	}
}

// LogTo makes a member log to the returned Log.
func LogTo(cfg *consumer.Config) *Log {
	l := &Log{}
	cfg.Logger = slog.New(slog.NewTextHandler(l, nil))
	return l
}

// ReadTrace reads a trace.
func ReadTrace(t *testing.T, lines *bytes.Buffer) (list []*trace.Rebalance) {
	t.Helper()
	for r, err := range trace.Read("trace", lines) {
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, r)
	}
	return list
}
