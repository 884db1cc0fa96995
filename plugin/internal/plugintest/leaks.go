package plugintest

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/assignkit/assignkit/internal/testkit/poll"
)

// A Fixture holds what process tests share: a log, a socket folder and a
// baseline for leak checks.
type Fixture struct {
	Log    *Log
	Dir    string // appears in the environment of every plugin process
	before goleak.Option
}

// NewFixture takes the running goroutines as the baseline.
func NewFixture(t testing.TB) *Fixture {
	t.Helper()
	return &Fixture{Log: &Log{}, Dir: ShortFolder(t), before: goleak.IgnoreCurrent()}
}

// CheckNoLeaks fails the test if plugins have leaked processes, sockets or
// goroutines.
func (f *Fixture) CheckNoLeaks(t testing.TB) {
	t.Helper()
	AwaitNone(t, "plugin processes", func() []string { return Marked(f.Dir) })
	AwaitNone(t, "child processes", Children)
	AwaitNone(t, "sockets", func() []string {
		left, _ := filepath.Glob(filepath.Join(f.Dir, "*"))
		return left
	})
	goleak.VerifyNone(t, f.before)
}

// AwaitNone waits until the given function returns an empty list.
func AwaitNone(t testing.TB, what string, left func() []string) {
	t.Helper()
	var got []string
	empty := func() bool {
		got = left()
		return len(got) == 0
	}
	if !poll.Within(20*time.Second, 5*time.Millisecond, empty) {
		t.Fatalf("%s = %q, want none", what, got)
	}
}

// Marked lists the processes whose environment contains the given text.
func Marked(text string) (pids []string) {
	all, _ := filepath.Glob("/proc/[0-9]*") // a pattern ending in /environ would read every folder
	for _, path := range all {
		if data, _ := os.ReadFile(path + "/environ"); bytes.Contains(data, []byte(text)) {
			pids = append(pids, filepath.Base(path))
		}
	}
	return pids
}

// Children lists the child processes, including zombies.
func Children() (pids []string) {
	all, _ := filepath.Glob("/proc/[0-9]*")
	self := strconv.Itoa(os.Getpid())
	for _, path := range all {
		data, _ := os.ReadFile(path + "/stat")
		_, after, _ := strings.Cut(string(data), ") ")
		if f := strings.Fields(after); len(f) > 1 && f[1] == self {
			pids = append(pids, filepath.Base(path))
		}
	}
	return pids
}
