//go:build unix

package suite

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/plugin/internal/supervisor"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// upgrading opens a catalog and loads version 1 of a plugin.
func upgrading(t *testing.T, first script) (plugin.Config, *plugin.Catalog, *plugin.Assignor) {
	t.Helper()
	cfg := testConfig(t, plugintest.Folder(t))
	lockScript(t, cfg, "p", first)
	c := open(t, cfg)
	return cfg, c, load(t, c, "p")
}

func TestReloadUpgradesARunningPlugin(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	cfg, catalog, assignor := upgrading(t, script{log: log})

	for _, running := range []bool{false, true} {
		if err := catalog.Reload(t.Context()); err != nil { // nothing has changed
			t.Fatal(err)
		}
		if got := assignor.Stats().Running; got != running {
			t.Errorf("Running after Reload = %t, want %t", got, running)
		}
		if err := ask(assignor); err != nil {
			t.Fatal(err)
		}
	}

	lockScript(t, cfg, "p", script{version: "2", log: log})
	if err := catalog.Reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	if s := catalog.Stats(); len(s) != 1 || s[0].Version != "2" || s[0].Starts != 2 || s[0].Failures != 0 {
		t.Errorf("Stats = %+v, want one plugin of version 2, with 2 starts and no failure", s)
	}

	before := count(log, "asked 2")
	if err := ask(assignor); err != nil || count(log, "asked 2") != before+1 {
		t.Errorf("Assign = %v with the log %q, want one more call of version 2", err, lines(log))
	}

	kill(t, assignor) // the restart must use the new version
	if err := ask(assignor); err != nil || count(log, "asked 2") != before+2 || count(log, "started 1") != 1 {
		t.Errorf("Assign after a kill = %v with the log %q, want version 2 to restart and respond", err, lines(log))
	}
	plugintest.Until(t, "the old copy is gone", func() bool {
		return len(plugintest.InFolder(t, privateDir(t, cfg))) == 2
	})
}

func TestUpgradeOfOneThatDoesNotRun(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	cfg, c, a := upgrading(t, script{log: log})
	lockScript(t, cfg, "p", script{version: "2", log: log})

	if err := errors.Join(c.Reload(t.Context()), ask(a)); err != nil {
		t.Errorf("Reload and Assign = %v, want nil", err)
	}

	if count(log, "started 1") != 0 || count(log, "started 2") != 1 {
		t.Errorf("the plugin's log = %q, want one start, of version 2", lines(log))
	}
}

// During an upgrade, the old process finishes its call in flight while the new
// process handles new calls.
func TestUpgradeWhileACallIsInFlight(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	gate := filepath.Join(t.TempDir(), "gate")
	cfg := testConfig(t, plugintest.Folder(t))
	lockScript(t, cfg, "p", script{log: log, gate: gate})
	catalog := open(t, cfg)
	assignor := load(t, catalog, "p")

	answered := make(chan error, 1)
	go func() { answered <- ask(assignor) }()
	plugintest.Until(t, "version 1 has the call", func() bool { return count(log, "asked 1") == 1 })

	lockScript(t, cfg, "p", script{version: "2", log: log})
	if err := errors.Join(catalog.Reload(t.Context()), ask(assignor)); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-answered:
		t.Fatalf("the first call returned %v, want it to wait for its gate", err)
	default:
	}

	plugintest.Write(t, gate, "", 0o600)
	if err := <-answered; err != nil || count(log, "asked 1") != 1 {
		t.Errorf("the first call = %v with the log %q, want nil from one call of version 1", err, lines(log))
	}
	if got := assignor.Stats(); got.Failures != 0 || got.Version != "2" {
		t.Errorf("Version, Failures = %s, %d, want 2, 0", got.Version, got.Failures)
	}
}

func TestFailedUpgradeKeepsTheOldVersion(t *testing.T) {
	tests := []struct {
		name  string
		next  script
		entry func(*plugin.Locked)
		time  time.Duration // how long Reload takes
		want  error
		words string
	}{
		{
			name:  "crashes at start",
			next:  script{fault: "crash at start"},
			want:  plugin.ErrStart,
			words: "exit status 3 before it was ready; it wrote: out of luck",
		},
		{
			name:  "hangs at start",
			next:  script{fault: "hang at start"},
			time:  time.Second,
			want:  plugin.ErrStart,
			words: "it was not ready yet",
		},
		{
			name:  "crashes when asked",
			next:  script{fault: "crash"},
			want:  plugin.ErrCrashed,
			words: "self-test: test group 1 (a new group): the plugin crashed",
		},
		{
			name:  "hangs when asked",
			next:  script{fault: "hang"},
			time:  time.Second,
			want:  plugin.ErrUnresponsive,
			words: "self-test: test group 1",
		},
		{
			name:  "answers with an error",
			next:  script{fault: "error"},
			words: "self-test: test group 1 (a new group): no such tenant",
		},
		{name: "answers with nothing", next: script{fault: "nothing"}, words: "self-test: test group 1"},
		{
			name:  "is another version",
			entry: func(e *plugin.Locked) { e.Version = "3" },
			want:  plugin.ErrChanged,
			words: `version "2", eager, but the lock file has "sticky" version "3"`,
		},
		{
			name:  "has another name",
			next:  script{name: "other"},
			entry: func(e *plugin.Locked) { e.Assignor = "sticky" },
			want:  plugin.ErrChanged,
			words: `the plugin reports "other"`,
		},
		{
			name:  "is another file",
			entry: func(e *plugin.Locked) { e.SHA256[pluginfile.AnyPlatform] = strings.Repeat("a", 64) },
			want:  plugin.ErrChanged,
			words: "lock it again",
		},
		{
			name: "changes its name in use",
			next: script{name: "other"},
			want: plugin.ErrChanged,
			words: `its assignor was "sticky" (eager) and is now "other" (eager), but the name and rebalance ` +
				"protocol cannot change while the plugin is in use: " +
				"give the plugin another name",
		},
		{
			name:  "changes its protocol in use",
			entry: func(e *plugin.Locked) { e.Rebalance = "cooperative" },
			want:  plugin.ErrChanged,
			words: `was "sticky" (eager) and is now "sticky" (cooperative)`,
		},
		{
			name:  "speaks another version of the protocol",
			entry: func(e *plugin.Locked) { e.Protocol = 2 },
			want:  plugin.ErrStart,
			words: "plugin protocol version 2",
		},
	}

	for _, c := range tests {
		t.Run(c.name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				cfg, catalog, assignor := upgrading(t, script{})
				system := useFakes(t, assignor, followsScript)
				if err := ask(assignor); err != nil {
					t.Fatal(err)
				}

				c.next.version = "2"
				entry := c.next.put(t, cfg.Folders[0], "p")
				if c.entry != nil {
					c.entry(&entry)
				}
				relock(t, cfg, &plugin.Lock{Plugins: []plugin.Locked{entry}})

				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				began := time.Now()
				err := catalog.Reload(ctx)

				if took := time.Since(began); took != c.time {
					t.Errorf("Reload took %v, want %v", took, c.time)
				}
				if n := system.Running(); n != 1 {
					t.Errorf("%d processes run, want only the old one", n)
				}
				if e, ok := errors.AsType[*plugin.Error](err); !ok || e.Plugin != "p" {
					t.Fatalf("Reload = %v, want an *Error of the plugin p", err)
				}
				if c.want != nil && !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.words) {
					t.Errorf("Reload = %v, want %v with %q", err, c.want, c.words)
				}
				want := plugin.Causes{Refused: 1}
				if ctx.Err() != nil { // a reload that was cut short has refused nothing
					want = plugin.Causes{}
				}
				if got := assignor.Stats().Causes; got != want {
					t.Errorf("Causes = %+v, want %+v", got, want)
				}

				if err := ask(assignor); err != nil || assignor.Stats().Version != "1" || assignor.Stats().Starts != 1 {
					t.Errorf("Assign = %v with %+v, want nil from the first process of version 1",
						err, assignor.Stats())
				}

				kill(t, assignor)
				if err := ask(assignor); err != nil || assignor.Stats().Version != "1" {
					t.Errorf("Assign after a kill = %v with %+v, want nil from version 1", err, assignor.Stats())
				}
			})
		})
	}
}

func TestPluginThatIsNotLockedAnyMore(t *testing.T) {
	cfg, catalog, assignor := upgrading(t, script{})
	if err := ask(assignor); err != nil {
		t.Fatal(err)
	}
	before, err := pluginfile.ReadLock(cfg.Lock)
	if err != nil {
		t.Fatal(err)
	}

	relock(t, cfg, &plugin.Lock{})
	for range 2 {
		if err := catalog.Reload(t.Context()); !errors.Is(err, plugin.ErrNotLocked) {
			t.Errorf("Reload = %v, want ErrNotLocked", err)
		}
	}

	if err := ask(assignor); !errors.Is(err, plugin.ErrNotLocked) {
		t.Errorf("Assign = %v, want ErrNotLocked", err)
	}
	if _, err := catalog.Load("p"); !errors.Is(err, plugin.ErrNotLocked) {
		t.Errorf("Load = %v, want ErrNotLocked", err)
	}
	if data, err := assignor.UserData(nil); data != nil || err != nil {
		t.Errorf("UserData = %q, %v, want nil, nil", data, err)
	}

	fallback := strategy.Fallback(assignor, sticky.Assignor{})
	g := supervisor.SelfTestGroups()[0]
	answer, err := fallback.Assign(t.Context(), g)
	if err == nil {
		err = strategy.Validate(g, &answer, strategy.ProtocolEager)
	}
	if err != nil {
		t.Errorf("Assign with a fallback = %v, want a valid assignment", err)
	}
	plugintest.Until(t, "the process and the copy are gone", func() bool {
		return len(plugintest.InFolder(t, privateDir(t, cfg))) == 1
	})

	if err := before.Write(cfg.Lock); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(catalog.Reload(t.Context()), ask(assignor)); err != nil {
		t.Errorf("Reload and Assign once locked again = %v, want nil", err)
	}
}

func TestReloadOfABrokenLock(t *testing.T) {
	cfg, catalog, assignor := upgrading(t, script{})

	plugintest.Write(t, cfg.Lock, "version: 9\n", 0o644)
	if err := catalog.Reload(t.Context()); !errors.Is(err, plugin.ErrLock) {
		t.Errorf("Reload of a newer lock format = %v, want ErrLock", err)
	}

	_ = os.Remove(cfg.Lock)
	if err := catalog.Reload(t.Context()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Reload of a missing lock file = %v, want os.ErrNotExist", err)
	}

	if err := ask(assignor); err != nil {
		t.Errorf("Assign after the failed reloads = %v, want nil", err)
	}

	_ = catalog.Close()
	if err := catalog.Reload(t.Context()); err == nil {
		t.Error("Reload after Close = nil, want an error")
	}
	if err := ask(assignor); !errors.Is(err, plugin.ErrClosed) {
		t.Errorf("Assign after Close = %v, want ErrClosed", err)
	}
	if _, err := catalog.Load("p"); !errors.Is(err, plugin.ErrClosed) {
		t.Errorf("Load after Close = %v, want ErrClosed", err)
	}
}

// While the catalog is open, concurrent reloads must not cause any call to
// fail.
func TestConcurrentReloadsFailNoCall(t *testing.T) {
	cfg, catalog, first := upgrading(t, script{})
	if err := ask(first); err != nil {
		t.Fatal(err)
	}

	stop := make(chan struct{})
	var users, others sync.WaitGroup
	for range 3 {
		users.Go(func() {
			for range 15 {
				assignor, err := catalog.Load("p")
				if err == nil {
					err = errors.Join(ask(assignor), assignor.Close())
				}
				if err != nil {
					t.Errorf("Load, Assign and Close = %v, want nil", err)
				}
			}
		})
	}

	for n := range 2 {
		others.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				if n == 0 {
					lockScript(t, cfg, "p", script{out: strings.Repeat("/", i%3)}) // changes the file's checksum
				}
				// Reload may fail while the executable and lock file disagree.
				_ = catalog.Reload(t.Context())
				_ = catalog.Stats()
			}
		})
	}

	users.Wait()
	var closing sync.WaitGroup
	for range 2 {
		closing.Go(func() { _ = catalog.Close() })
	}
	closing.Wait()
	close(stop)
	others.Wait()

	if left := plugintest.InFolder(t, cfg.Private); len(left) != 0 {
		t.Errorf("the private folder holds %v, want nothing", left)
	}
}

// BenchmarkOpen measures the startup cost of five unused 20 MB plugins.
func BenchmarkOpen(b *testing.B) {
	dir := plugintest.Folder(b)
	cfg := testConfig(b, dir)
	lock := &plugin.Lock{}
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		plugintest.Write(b, filepath.Join(dir, pluginfile.FilePrefix+name), strings.Repeat("x", 20<<20), 0o755)
		lock.Add(anEntry(name))
	}
	relock(b, cfg, lock)

	for name, load := range map[string]int{"loaded=0": 0, "loaded=5": 5} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				c, err := plugin.Open(cfg)
				if err != nil {
					b.Fatal(err)
				}
				for _, p := range lock.Plugins[:load] {
					if _, err := c.Load(p.Name); err != nil {
						b.Fatal(err)
					}
				}
				if err := c.Close(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// If the executable and the lock file are both replaced, a first call uses the
// new version even before Reload.
func TestFirstCallUsesNewVersionBeforeReload(t *testing.T) {
	cfg, catalog, assignor := upgrading(t, script{})
	lockScript(t, cfg, "p", script{version: "2"})

	if err := errors.Join(ask(assignor), catalog.Reload(t.Context())); err != nil {
		t.Fatal(err)
	}
	if s := assignor.Stats(); s.Version != "2" || s.Starts != 1 || s.Failures != 0 {
		t.Errorf("Version, Starts, Failures = %s, %d, %d, want 2, 1, 0", s.Version, s.Starts, s.Failures)
	}

	lockScript(t, cfg, "added", script{})
	added := load(t, catalog, "added")
	script{version: "2"}.put(t, filepath.Dir(cfg.Lock), "added")
	if err := added.Start(t.Context()); !errors.Is(err, plugin.ErrChanged) {
		t.Errorf("Start of an unlocked replacement = %v, want ErrChanged", err)
	}
}

// A specification's timeout parameter also extends the plugin's start timeout.
func TestSpecTimeoutCoversStart(t *testing.T) {
	cfg := testConfig(t, plugintest.Folder(t))
	cfg.StartTimeout = time.Millisecond
	lockScript(t, cfg, "p", script{})
	name := "slow" + strconv.FormatInt(time.Now().UnixNano(), 10) // a name can be registered only once
	strategy.Register(name, plugin.Definition(cfg))

	a, err := strategy.Parse(name + ":p?timeout=60000")
	if err != nil {
		t.Fatal(err)
	}

	if err := errors.Join(ask(a.(*plugin.Assignor)), strategy.Close(a)); err != nil {
		t.Errorf("Assign and Close = %v, want nil", err)
	}
}
