package plugin

import (
	"context"
	"errors"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/plugin/internal/supervisor"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// registerPlugin registers the "plugin" specification once.
var registerPlugin = sync.OnceFunc(func() {
	strategy.Register("plugin", Definition(Config{
		CallTimeout:  plugintest.Patience,
		StartTimeout: plugintest.Patience,
		Logger:       slog.New(slog.DiscardHandler),
	}))
})

// lockedFolder creates a folder with the plugin "sticky" and a lock file that
// lists it. It returns the path of the lock file.
func lockedFolder(t *testing.T) string {
	t.Helper()
	registerPlugin()
	dir := plugintest.Folder(t)
	plugintest.Install(t, dir, "sticky")
	lockAgain(t, dir)
	return filepath.Join(dir, DefaultLock)
}

func lockAgain(t *testing.T, dir string) {
	t.Helper()
	p, err := Describe(context.Background(), Config{
		CallTimeout:  plugintest.Patience,
		StartTimeout: plugintest.Patience,
		Logger:       slog.New(slog.DiscardHandler),
	}, filepath.Join(dir, "assignor-sticky"))
	if err != nil {
		t.Fatal(err)
	}
	if err := (&Lock{Plugins: []Locked{p}}).Write(filepath.Join(dir, DefaultLock)); err != nil {
		t.Fatal(err)
	}
}

// parse parses a specification with a lock file.
func parse(t *testing.T, spec, lock string) (strategy.Assignor, *Assignor) {
	t.Helper()
	sep := "?"
	if strings.Contains(spec, "?") {
		sep = "&"
	}

	a, err := strategy.Parse(spec + sep + "lock=" + url.PathEscape(lock))
	if err != nil {
		t.Fatal(err)
	}
	p, ok := strategy.As[*Assignor](a)
	if !ok {
		t.Fatalf("Parse(%q) = %T, want a plugin", spec, a)
	}
	return a, p
}

func askOnce(t *testing.T, a strategy.Assignor) {
	t.Helper()
	for _, g := range supervisor.SelfTestGroups() {
		answer, err := a.Assign(context.Background(), g)
		if err == nil {
			err = strategy.Validate(g, &answer, strategy.ProtocolOf(a))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func opened() int {
	catalogs.mu.Lock()
	defer catalogs.mu.Unlock()
	return len(catalogs.list)
}

func TestSpecsShareAProcess(t *testing.T) {
	lock := lockedFolder(t)

	first, firstPlugin := parse(t, "plugin:sticky", lock)
	second, secondPlugin := parse(t, "plugin:sticky?cooperative&timeout=123456", lock)

	if firstPlugin.inner.Supervisor != secondPlugin.inner.Supervisor {
		t.Error("the specifications have two supervisors, want one")
	}
	if opened() != 1 {
		t.Errorf("%d catalogs are open, want 1", opened())
	}
	firstTimeout, secondTimeout := firstPlugin.inner.Timeouts.Call, secondPlugin.inner.Timeouts.Call
	if secondTimeout.Milliseconds() != 123456 || firstTimeout == secondTimeout {
		t.Errorf("call timeouts = %v and %v, want 123456 ms for the second only", firstTimeout, secondTimeout)
	}
	if first.Name() != "sticky" || second.Name() != "cooperative-sticky" {
		t.Errorf("names = %s and %s, want sticky and cooperative-sticky", first.Name(), second.Name())
	}

	askOnce(t, first)
	if err := strategy.Close(first); err != nil {
		t.Fatal(err)
	}
	askOnce(t, second)
	if s := secondPlugin.Stats(); s.Starts != 1 || !s.Running {
		t.Errorf("with one of two closed, Starts, Running = %d, %t, want 1, true", s.Starts, s.Running)
	}

	if err := strategy.Close(second); err != nil {
		t.Fatal(err)
	}
	if opened() != 0 {
		t.Errorf("with both closed, %d catalogs are open, want 0", opened())
	}
	if secondPlugin.Stats().Running {
		t.Error("with both closed, Running = true, want false")
	}
}

func TestSpecFallsBack(t *testing.T) {
	lock := lockedFolder(t)
	registerFallback()
	assignor, p := parse(t, "plugin:sticky?fallback=behind", lock)
	if err := os.Remove(filepath.Join(filepath.Dir(lock), "assignor-sticky")); err != nil {
		t.Fatal(err)
	}

	askOnce(t, assignor)

	if s := p.Stats(); s.Failures == 0 || s.Answers != 0 {
		t.Errorf("Failures, Answers of a missing plugin = %d, %d, want some, 0", s.Failures, s.Answers)
	}

	if err := strategy.Close(assignor); err != nil || opened() != 0 {
		t.Errorf("Close = %v with %d catalogs left open, want nil and 0", err, opened())
	}
}

// An unusable specification fails immediately and leaves nothing open.
func TestUnusableSpecLeavesNothingOpen(t *testing.T) {
	lock := url.PathEscape(lockedFolder(t))

	tests := map[string]error{
		"plugin:other?lock=" + lock:                           ErrNotLocked,
		"plugin:../sticky?lock=" + lock:                       ErrUnsafe,
		"plugin:sticky?lock=" + lock + ".not":                 ErrNotLocked,
		"plugin:sticky?folder=nowhere&lock=" + lock:           ErrNotFound,
		"plugin:sticky?lock=" + url.PathEscape("spec.go"):     ErrLock,
		"plugin:sticky?fallback=none&lock=" + lock:            strategy.ErrUnknownStrategy,
		"plugin:sticky?fallback=plugin:other&lock=" + lock:    ErrNotLocked,
		"plugin:sticky?timeout=long&lock=" + lock:             strategy.ErrSpec,
		"plugin:sticky?timeout=0&lock=" + lock:                strategy.ErrSpec,
		"plugin:sticky?timeout=9000000000000000&lock=" + lock: strategy.ErrSpec,
		"plugin:sticky?timeout=-1&lock=" + lock:               strategy.ErrSpec,
		"plugin":                                              strategy.ErrSpec,
	}

	for spec, want := range tests {
		a, err := strategy.Parse(spec)
		if !errors.Is(err, want) {
			t.Errorf("Parse(%q) = %v, want %v", spec, err, want)
		}
		if err == nil {
			_ = strategy.Close(a)
		}
	}

	if opened() != 0 {
		t.Errorf("%d catalogs are left open, want 0", opened())
	}
}

func TestReloadAll(t *testing.T) {
	lock := lockedFolder(t)
	if err := ReloadAll(context.Background()); err != nil {
		t.Errorf("ReloadAll without an open catalog = %v, want nil", err)
	}

	assignor, p := parse(t, "plugin:sticky", lock)
	defer strategy.Close(assignor)
	askOnce(t, assignor)

	path := filepath.Join(filepath.Dir(lock), "assignor-sticky")
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(path); err != nil { // the file is a hard link to the test binary
		t.Fatal(err)
	}
	if err := os.WriteFile(path, append(data, "another build"...), 0o755); err != nil {
		t.Fatal(err)
	}
	lockAgain(t, filepath.Dir(lock))

	if err := ReloadAll(context.Background()); err != nil {
		t.Fatal(err)
	}
	if s := p.Stats(); s.Starts != 2 || !s.Running {
		t.Errorf("after the upgrade, Starts, Running = %d, %t, want 2, true", s.Starts, s.Running)
	}
	askOnce(t, assignor)

	if err := os.WriteFile(lock, []byte("version: 99\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := ReloadAll(context.Background()); !errors.Is(err, ErrLock) {
		t.Errorf("ReloadAll with a newer lock format = %v, want ErrLock", err)
	}
	askOnce(t, assignor)

	if err := strategy.Close(assignor); err != nil || opened() != 0 {
		t.Errorf("Close = %v with %d catalogs left open, want nil and 0", err, opened())
	}
}

var registerFallback = sync.OnceFunc(func() {
	strategy.Register("behind", strategy.Definition{
		New: func(strategy.Spec) (strategy.Assignor, error) { return sticky.Assignor{}, nil },
	})
})
