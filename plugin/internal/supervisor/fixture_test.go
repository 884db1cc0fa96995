//go:build unix

package supervisor

import (
	"cmp"
	"context"
	"crypto/sha256"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/plugin/internal/private"
	"github.com/assignkit/assignkit/strategy"
)

// A fixture creates plugins that need no lock file.
type fixture struct{ *plugintest.Fixture }

func newFixture(t testing.TB) fixture {
	t.Helper()
	return fixture{plugintest.NewFixture(t)}
}

// configure completes cfg, with a private folder in dir.
func configure(cfg Config, dir string) Config {
	cfg.StartTimeout = cmp.Or(cfg.StartTimeout, 5*time.Second)
	cfg.CallTimeout = cmp.Or(cfg.CallTimeout, plugintest.Patience)
	cfg.NoticeTimeout = cmp.Or(cfg.NoticeTimeout, time.Second)
	cfg.Memory = cmp.Or(cfg.Memory, 2<<30)
	if plugintest.Race {
		cfg.Memory = 0 // the race detector needs more memory than a limit would allow
	}
	cfg.Private = &private.Folder{Base: dir}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	cfg.NewError = newFailure
	return cfg
}

// plugin returns the named test plugin without starting it. The plugin must
// describe itself as the sticky assignor.
func (f fixture) plugin(t testing.TB, cfg Config, name string) *Assignor {
	t.Helper()
	cfg.Logger = slog.New(slog.NewTextHandler(f.Log, nil))
	cfg = configure(cfg, f.Dir)

	path, sum := starter(t, name)
	expected := description{
		name:         "sticky",
		version:      "0.0.0",
		onAssignment: name == "remembering",
		userData:     name == "remembering" || name == "datapanics",
	}
	sup := newSupervisor(cfg, name, &image{cfg: cfg, path: path, copied: path, sum: sum, described: &expected})

	if _, err := cfg.Private.Make(); err != nil {
		t.Fatal(err)
	}

	a := sup.newAssignor(expected, func() error {
		sup.Close()
		if left, _ := filepath.Glob(filepath.Join(cfg.Private.Dir(), "plugin-dir*")); len(left) > 0 {
			t.Errorf("sockets after Close = %q, want none", left)
		}
		return cfg.Private.Remove()
	})
	t.Cleanup(func() { _ = a.Close() })
	return a
}

// useFakes makes a plugin start fake processes.
func useFakes(t *testing.T, a *Assignor, main plugintest.FakeMain) *plugintest.FakeSystem {
	system := plugintest.NewFakeSystem(t, a, main)
	a.Supervisor.StartProcess = system.Start
	return system
}

func ask(a *Assignor) error {
	_, err := a.Assign(context.Background(), SelfTestGroups()[0])
	return err
}

// openGate lets one process of the plugin return from awaitGate.
func openGate(t testing.TB, a *Assignor) {
	t.Helper()
	if err := os.Mkdir(filepath.Join(filepath.Dir(a.Supervisor.image.path), "gate"), 0o700); err != nil {
		t.Fatal(err)
	}
}

// starter returns a plugin's executable and its SHA-256. The host hashes the
// executable at every start. To keep that fast, the executable is a one-line
// script with the test binary as its interpreter.
func starter(t testing.TB, name string) (path string, sum []byte) {
	t.Helper()
	path = filepath.Join(filepath.Dir(plugintest.Install(t, plugintest.Folder(t), name)), "start")
	text := "#!./" + pluginfile.FilePrefix + name + "\n" // a plugin starts in its own folder
	plugintest.Write(t, path, text, 0o755)
	hash := sha256.Sum256([]byte(text))
	return path, hash[:]
}

// pid returns the PID of a running plugin.
func pid(t testing.TB, a *Assignor) int {
	t.Helper()
	a.Supervisor.mu.Lock()
	defer a.Supervisor.mu.Unlock()
	if a.Supervisor.image.current == nil {
		t.Fatal("the plugin has no process, want a running one")
	}
	n, _ := strconv.Atoi(a.Supervisor.image.current.ID())
	return n
}

// inFlight reports whether the plugin is starting, or has n calls in flight.
func inFlight(a *Assignor, n int) bool {
	s := a.Supervisor
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.image.starting != nil || s.image.current != nil && s.image.current.calls == n
}

// lastOutput returns what the starting or running process last wrote.
func lastOutput(a *Assignor) string {
	s := a.Supervisor
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.image.starting != nil:
		return s.image.starting.out.Last()
	case s.image.current != nil:
		return s.image.current.Output.Last()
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
