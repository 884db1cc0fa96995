//go:build unix

package plugin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
)

func TestLongPrivateFolderGetsShortSocketFolder(t *testing.T) {
	dir := folder(t)
	cfg := testConfig(t, dir)
	cfg.Private = filepath.Join(cfg.Private, strings.Repeat("x", 60))
	if err := os.Mkdir(cfg.Private, 0o700); err != nil {
		t.Fatal(err)
	}
	executable(t, dir, "sticky")
	lockSelf(t, cfg, "sticky")
	catalog := open(t, cfg)

	if err := ask(load(t, catalog, "sticky")); err != nil {
		t.Fatal(err)
	}

	sockets := catalog.private.short.dir()
	if err := catalog.Close(); err != nil {
		t.Errorf("Close = %v, want nil", err)
	}
	if _, err := os.Stat(sockets); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Stat of the socket folder after Close = %v, want os.ErrNotExist", err)
	}

	defer func(bases []string) { shortBases = bases }(shortBases)
	shortBases = []string{filepath.Join(dir, "none")}
	if err := use(cfg); !errors.Is(err, ErrPrivate) || !strings.Contains(err.Error(), "bytes too long for a socket") {
		t.Errorf("a call without a short folder = %v, want ErrPrivate with the excess length", err)
	}
}

func TestUnusablePrivateFolderFailsTheStart(t *testing.T) {
	dir := folder(t)
	cfg := testConfig(t, dir)
	cfg.Private = filepath.Join(cfg.Private, "none")
	executable(t, dir, "sticky")
	lockSelf(t, cfg, "sticky")

	if err := use(cfg); !errors.Is(err, ErrStart) || !errors.Is(err, ErrPrivate) || !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a call with a missing folder = %v, want ErrStart, ErrPrivate and os.ErrNotExist", err)
	}

	write(t, cfg.Private, "no folder", 0o600)
	if err := use(cfg); !errors.Is(err, ErrStart) || !errors.Is(err, ErrPrivate) || !errors.Is(err, syscall.ENOTDIR) {
		t.Errorf("a call with a file as the folder = %v, want ErrStart, ErrPrivate and ENOTDIR", err)
	}
}

// A failed copy returns ErrPrivate for a write error, but not for a read error.
func TestWrapCopyErrorBlamesOnlyWrites(t *testing.T) {
	full := &os.PathError{Op: "write", Path: "/tmp/ak-1/run-1/assignor-x", Err: syscall.ENOSPC}
	if err := wrapCopyError(full.Path, errors.Join(full, full)); !errors.Is(err, ErrPrivate) ||
		!errors.Is(err, syscall.ENOSPC) {
		t.Errorf("wrapCopyError of a write error = %v, want ErrPrivate and ENOSPC", err)
	}

	unreadable := &os.PathError{Op: "read", Path: "plugins/assignor-x", Err: syscall.EIO}
	if err := wrapCopyError(full.Path, unreadable); errors.Is(err, ErrPrivate) || !errors.Is(err, syscall.EIO) {
		t.Errorf("wrapCopyError of a read error = %v, want EIO without ErrPrivate", err)
	}
}

// Cancelling the context stops the copying of an executable, and leaves no
// partial file.
func TestCopyIsCancelled(t *testing.T) {
	dir := folder(t)
	cfg := testConfig(t, dir)
	own := &private{base: cfg.Private}
	defer own.remove()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	_, _, err := own.copy(ctx, executable(t, dir, "sticky"), nil)

	if !errors.Is(err, context.Canceled) || errors.Is(err, ErrPrivate) {
		t.Errorf("copy = %v, want context.Canceled without ErrPrivate", err)
	}
	if left, err := filepath.Glob(filepath.Join(own.dir(), "run-*")); err != nil || len(left) > 0 {
		t.Errorf("the private folder holds %q, %v, want no copy", left, err)
	}
}

func TestSwappedBeforeTheFirstCall(t *testing.T) {
	dir := folder(t)
	cfg := testConfig(t, dir)
	log := filepath.Join(t.TempDir(), "log")
	lockScript(t, cfg, "p", script{log: log})
	assignor := load(t, open(t, cfg), "p")

	script{version: "2", log: log}.put(t, dir, "p")
	if err := ask(assignor); !errors.Is(err, ErrChanged) {
		t.Errorf("Assign = %v, want ErrChanged", err)
	}
	if got := count(log, "started 2"); got != 0 {
		t.Errorf("the unlocked version started %d times, want 0", got)
	}

	script{log: log}.put(t, dir, "p")
	if err := ask(assignor); err != nil {
		t.Errorf("Assign with the locked file restored = %v, want nil", err)
	}
}

// The host runs the verified copy, even if the original file changes after the
// check.
func TestSwappedBetweenCheckAndStart(t *testing.T) {
	dir := folder(t)
	cfg := testConfig(t, dir).withDefaults()
	log := filepath.Join(t.TempDir(), "log")
	entry := script{log: log}.put(t, dir, "p")
	path := filepath.Join(dir, "assignor-p")
	own := &private{base: cfg.Private}
	i := lockedImage(cfg, own, path, &entry)

	checked, err := i.launch(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	write(t, path, "#!/bin/sh\nexit 9\n", 0o755)
	s := newSupervisor("p", cfg.Logger, i)
	p, err := s.acquire(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s.release(p)

	if p.runner.cmd.Path != checked.path {
		t.Errorf("the process runs %s, want the checked copy %s", p.runner.cmd.Path, checked.path)
	}
	if got := count(log, "started 1"); got != 1 {
		t.Errorf("the locked version started %d times, want 1", got)
	}
	modes := map[string]os.FileMode{checked.path: 0o500, filepath.Dir(checked.path): 0o700, own.dir(): 0o700}
	for at, want := range modes {
		if info, err := os.Stat(at); err != nil || info.Mode().Perm() != want {
			t.Errorf("the mode of %s = %v, %v, want %v", at, info.Mode(), err, want)
		}
	}

	s.close()
	if err := own.remove(); err != nil {
		t.Errorf("remove = %v, want nil", err)
	}
}

func TestSwappedBeforeARestart(t *testing.T) {
	dir := folder(t)
	cfg := testConfig(t, dir)
	log := filepath.Join(t.TempDir(), "log")
	lockScript(t, cfg, "p", script{log: log})
	catalog := open(t, cfg)
	assignor := load(t, catalog, "p")
	if err := ask(assignor); err != nil {
		t.Fatal(err)
	}

	script{version: "2", log: log}.put(t, dir, "p")
	kill(t, assignor)
	if err := ask(assignor); err != nil {
		t.Errorf("Assign after a crash = %v, want nil", err)
	}
	const want = "started 1, asked 1, started 1, asked 1"
	if got := strings.Join(lines(log), ", "); got != want {
		t.Errorf("the plugin's log = %q, want %q", got, want)
	}

	// If the private copy is deleted, the host copies and verifies the original
	// file again.
	if err := os.RemoveAll(catalog.private.dir()); err != nil {
		t.Fatal(err)
	}
	kill(t, assignor)
	if err := ask(assignor); !errors.Is(err, ErrChanged) {
		t.Errorf("Assign without the copy = %v, want ErrChanged", err)
	}

	script{log: log}.put(t, dir, "p")
	until(t, "the plugin responds", func() bool { return ask(assignor) == nil })
}

// kill kills a running plugin's process, and waits until the host notices.
func kill(t testing.TB, a *Assignor) {
	t.Helper()
	a.supervisor.mu.Lock()
	p := a.supervisor.image.current
	a.supervisor.mu.Unlock()
	before := a.Stats().Failures
	p.runner.kill()
	until(t, "the host counts the exit", func() bool { return a.Stats().Failures > before })
}

func TestOnlyFoldersOfDeadHostsAreSwept(t *testing.T) {
	dir := folder(t)
	cfg := testConfig(t, dir)
	lockScript(t, cfg, "sticky", script{})
	for _, other := range []string{"ak-notes", "ak-123"} { // an unrelated folder, and a folder still being created
		if err := os.Mkdir(filepath.Join(cfg.Private, other), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	killed, _ := hostProcess(t, cfg)
	ofKilled := inFolder(t, cfg.Private)
	_, end := hostProcess(t, cfg)
	both := inFolder(t, cfg.Private)
	if len(ofKilled) != 3 || len(both) != 4 {
		t.Fatalf("folders with one and two hosts = %v and %v, want 3 and 4", ofKilled, both)
	}

	if err := use(cfg); err != nil { // this process acts as a third host
		t.Fatal(err)
	}
	if got := inFolder(t, cfg.Private); len(got) != 4 {
		t.Errorf("folders with two live hosts = %v, want 4", got)
	}

	if err := killed.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = killed.Wait()
	if err := use(cfg); err != nil {
		t.Fatal(err)
	}
	if got := inFolder(t, cfg.Private); len(got) != 3 {
		t.Errorf("folders after one host was killed = %v, want 3", got)
	}

	end()
	if got := strings.Join(inFolder(t, cfg.Private), " "); got != "ak-123 ak-notes" {
		t.Errorf("folders without a live host = %s, want ak-123 ak-notes", got)
	}
}

// Hosts that start and stop concurrently do not remove each other's folders.
func TestPrivateFoldersAreNotSweptWhileMade(t *testing.T) {
	cfg := testConfig(t, folder(t))

	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for range 100 {
				p := &private{base: cfg.Private}
				dir, err := p.make()
				if err == nil {
					sweep(cfg.Private)
					_, err = os.Stat(filepath.Join(dir, markName))
				}
				if err := errors.Join(err, p.remove()); err != nil {
					t.Errorf("make, sweep and remove = %v, want nil", err)
				}
			}
		})
	}
	all.Wait()

	if left := inFolder(t, cfg.Private); len(left) != 0 {
		t.Errorf("the private folder holds %v, want nothing", left)
	}
}

func TestConcurrentCatalogsLeaveNothing(t *testing.T) {
	dir := folder(t)
	cfg := testConfig(t, dir)
	lockScript(t, cfg, "sticky", script{})

	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			if err := use(cfg); err != nil {
				t.Errorf("the first call = %v, want nil", err)
			}
		})
	}
	all.Wait()

	if left := inFolder(t, cfg.Private); len(left) != 0 {
		t.Errorf("the private folder holds %v, want nothing", left)
	}
}

// A plugin gets only the variables in its lock entry and those for the
// handshake.
func TestPluginGetsOnlyListedVariables(t *testing.T) {
	dir := folder(t)
	cfg := testConfig(t, dir)
	out := filepath.Join(t.TempDir(), "environment")
	entry := script{out: out}.put(t, dir, "p")
	entry.Environment = []string{"GIVEN", "NOT_SET"}
	relock(t, cfg, &Lock{Plugins: []Locked{entry}})
	t.Setenv("GIVEN", "from the host = x")
	t.Setenv("SECRET", "keep this")

	if err := ask(load(t, open(t, cfg), "p")); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(out)
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	for line := range strings.SplitSeq(string(text), "\x00") {
		name, value, _ := strings.Cut(line, "=")
		switch {
		// The script or the shell sets these variables.
		case strings.HasPrefix(name, "PLAY_"), name == "PWD", name == "_", name == "OLDPWD", name == "SHLVL":
		case strings.HasPrefix(name, "PLUGIN_"), strings.HasPrefix(name, "ASSIGNKIT_PLUGIN"): // handshake variables
		default:
			got = append(got, name+"="+value)
		}
	}
	slices.Sort(got)

	if want := []string{"GIVEN=from the host = x", fmt.Sprintf("GOMEMLIMIT=%d", 3<<29)}; !slices.Equal(got, want) {
		t.Errorf("the plugin's environment = %q, want %q", got, want)
	}
	if strings.Contains(string(text), "keep this") {
		t.Error("the plugin's environment has the value of SECRET, want it withheld")
	}
}
