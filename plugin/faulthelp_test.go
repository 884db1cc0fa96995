//go:build unix

package plugin

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/assignkit/assignkit/internal/testkit/poll"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

// A fixture holds what process tests share: a log, a socket folder and a
// baseline for leak checks.
type fixture struct {
	log    *logRecorder
	dir    string // appears in the environment of every plugin process
	before goleak.Option
}

func newFixture(t testing.TB) *fixture {
	t.Helper()
	dir, err := os.MkdirTemp("", "ak") // t.TempDir is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return &fixture{log: &logRecorder{}, dir: dir, before: goleak.IgnoreCurrent()}
}

// plugin returns the named test plugin without starting it. The plugin must
// describe itself as the sticky assignor.
func (f *fixture) plugin(t testing.TB, cfg Config, name string) *Assignor {
	t.Helper()
	cfg.Logger = slog.New(slog.NewTextHandler(f.log, nil))
	cfg.CallTimeout = cmp.Or(cfg.CallTimeout, patience)
	cfg = cfg.withDefaults()
	if raceEnabled {
		cfg.Memory = 0 // the race detector needs more memory than a limit would allow
	}

	path, sum := starter(t, name)
	expected := description{
		name:         "sticky",
		version:      "0.0.0",
		onAssignment: name == "remembering",
		userData:     name == "remembering" || name == "datapanics",
	}
	sup := newSupervisor(name, cfg.Logger.With("plugin", name), &image{
		cfg: cfg, private: &private{path: f.dir}, path: path, copied: path, sum: sum, described: &expected,
	})

	a := newAssignor(sup, expected, cfg, func() error {
		sup.close()
		return nil
	})
	t.Cleanup(func() { _ = a.Close() })
	return a
}

// openGate lets one process of the plugin return from awaitGate.
func openGate(t testing.TB, a *Assignor) {
	t.Helper()
	if err := os.Mkdir(filepath.Join(filepath.Dir(a.supervisor.image.path), "gate"), 0o700); err != nil {
		t.Fatal(err)
	}
}

// starter returns a plugin's executable and its SHA-256. The host hashes the
// executable at every start. To keep that fast, the executable is a one-line
// script with the test binary as its interpreter.
func starter(t testing.TB, name string) (path string, sum []byte) {
	t.Helper()
	path = filepath.Join(filepath.Dir(executable(t, folder(t), name)), "start")
	text := "#!./" + FilePrefix + name + "\n" // a plugin starts in its own folder
	write(t, path, text, 0o755)
	hash := sha256.Sum256([]byte(text))
	return path, hash[:]
}

// checkNoLeaks fails the test if plugins have leaked processes, sockets or
// goroutines.
func (f *fixture) checkNoLeaks(t testing.TB) {
	t.Helper()
	awaitNone(t, "plugin processes", func() []string { return marked(f.dir) })
	awaitNone(t, "child processes", children)
	awaitNone(t, "sockets", func() []string {
		left, _ := filepath.Glob(filepath.Join(f.dir, "*"))
		return left
	})
	goleak.VerifyNone(t, f.before)
}

// awaitNone waits until the given function returns an empty list.
func awaitNone(t testing.TB, what string, left func() []string) {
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

// marked lists the processes whose environment contains the given text.
func marked(text string) (pids []string) {
	all, _ := filepath.Glob("/proc/[0-9]*") // a pattern ending in /environ would read every folder
	for _, path := range all {
		if data, _ := os.ReadFile(path + "/environ"); bytes.Contains(data, []byte(text)) {
			pids = append(pids, filepath.Base(path))
		}
	}
	return pids
}

// children lists the child processes, including zombies.
func children() (pids []string) {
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

// pid returns the PID of a running plugin.
func pid(t testing.TB, a *Assignor) int {
	t.Helper()
	a.supervisor.mu.Lock()
	defer a.supervisor.mu.Unlock()
	if a.supervisor.image.current == nil {
		t.Fatal("the plugin has no process, want a running one")
	}
	n, _ := strconv.Atoi(a.supervisor.image.current.runner.ID())
	return n
}

// allToFirst is the fallback assignor in tests. It assigns every partition to
// the first member, so its assignment differs from the sticky assignor's.
type allToFirst struct{ roundrobin.Assignor }

func (allToFirst) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	owners := make([]int32, t.Len())
	return t.Assignment(owners), nil
}

// smallGroup returns a group for which the plugin and the fallback return
// different assignments.
func smallGroup() *strategy.Group {
	return &strategy.Group{
		Name: "g", Generation: 1, Leader: "a",
		Topics: []strategy.Topic{{Name: "orders", Partitions: 4}},
		Members: []strategy.Member{
			{ID: "a", Topics: []string{"orders"}, Generation: strategy.NoGeneration},
			{ID: "b", Topics: []string{"orders"}, Generation: strategy.NoGeneration},
		},
	}
}

func linuxOnly(t testing.TB) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux shows what is left of processes, and limits their memory")
	}
}

// inFlight reports whether the plugin is starting, or has n calls in flight.
func inFlight(a *Assignor, n int) bool {
	s := a.supervisor
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.image.starting != nil || s.image.current != nil && s.image.current.calls == n
}

// lastOutput returns what the starting or running process last wrote.
func lastOutput(a *Assignor) string {
	s := a.supervisor
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.image.starting != nil:
		return s.image.starting.out.last()
	case s.image.current != nil:
		return s.image.current.out.last()
	}
	return ""
}

// A manualDeadline is a context that times out when the test calls expire.
type manualDeadline struct {
	context.Context
	done chan struct{}
}

func newManualDeadline() manualDeadline {
	return manualDeadline{context.Background(), make(chan struct{})}
}

func (d manualDeadline) expire()               { close(d.done) }
func (d manualDeadline) Done() <-chan struct{} { return d.done }

func (d manualDeadline) Err() error {
	select {
	case <-d.done:
		return context.DeadlineExceeded
	default:
		return nil
	}
}

// withContext calls a plugin with a fixed context.
type withContext struct {
	*Assignor
	ctx context.Context
}

func (w withContext) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return w.Assignor.Assign(w.ctx, g)
}
