package group

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func TestMain(m *testing.M) {
	tune.Parallel(4)
	embeddedtest.Main(m)
}

// looks is a writer that cancels the command after a given number of writes.
type looks struct {
	mu   sync.Mutex
	text bytes.Buffer
	left int
	end  context.CancelFunc
}

func (l *looks) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.left--
	if l.left == 0 {
		l.end()
	}
	return l.text.Write(p)
}

// watch runs the command until it has printed the group twice.
func watch(t *testing.T, args string, terminal bool) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	out := &looks{left: 2, end: cancel}
	streams, _, _ := iostreams.Test("")
	streams.Out, streams.OutTerminal = iostreams.NewWriter(out), terminal
	cmd := newDescribe(streams, runDescribe)
	cmd.SetContext(ctx)
	if err := execute(cmd, "billing --brokers embedded --watch=100ms "+args); !errors.Is(err, context.Canceled) {
		t.Fatalf("%s: %v\n%s", args, err, out.text.String())
	}
	return out.text.String()
}

// With --watch, each new table is appended to a pipe, but replaces the previous
// table on a terminal. JSON and YAML documents are always appended. The command
// runs until its context ends.
func TestWatch(t *testing.T) {
	for name, test := range map[string]struct {
		args     string
		terminal bool
		counts   map[string]int
	}{
		"pipe":     {"", false, map[string]int{"\nbilling  127.0.0.1:": 2, ", every 100ms\n\n": 2, "\x1b": 0}},
		"terminal": {"", true, map[string]int{"\x1b[H\x1b[2J": 2, "\nbilling  127.0.0.1:": 2}},
		"json":     {"-o json", true, map[string]int{"\n": 2, `{"group":"billing",`: 2}},
		"yaml":     {"-o yaml", false, map[string]int{"---\ngroup: billing\n": 2}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := watch(t, test.args, test.terminal)
			for part, want := range test.counts {
				if n := strings.Count(got, part); n != want {
					t.Errorf("%q occurs %d times, want %d, in\n%s", part, n, want, got)
				}
			}
		})
	}
}

// Table output shows an error in place of the group. With JSON, the error goes
// to standard error, so that the output stays valid.
func TestWatchShowsProblems(t *testing.T) {
	streams, out, errs := iostreams.Test("")
	o := &describeOptions{io: streams, watch: time.Second, format: "table"}
	problem := &live.GroupError{Group: "g", Text: "is rebalancing (PreparingRebalance)", Kind: live.ErrRebalancing}
	if err := o.showSnapshot(nil, problem); err != nil ||
		!strings.Contains(out.String(), ", every 1s\n\ngroup \"g\" is rebalancing (PreparingRebalance)\n") {
		t.Errorf("%v, %q", err, out.String())
	}
	out.Reset()
	o.format = "json"
	if err := o.showSnapshot(nil, problem); err != nil || out.Len() > 0 ||
		errs.String() != "assignctl: group \"g\" is rebalancing (PreparingRebalance)\n" {
		t.Errorf("%v, %q, %q", err, out.String(), errs.String())
	}
}
