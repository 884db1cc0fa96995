package suite

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/plugin/internal/process"
	"github.com/assignkit/assignkit/plugin/internal/supervisor"
)

// testConfig returns a configuration for the plugins in dir. Its private folder
// has a path short enough for sockets.
func testConfig(t testing.TB, dir string) plugin.Config {
	t.Helper()
	return plugin.Config{
		StartTimeout: plugintest.Patience, CallTimeout: plugintest.Patience,
		Lock: filepath.Join(dir, plugin.DefaultLock), Folders: []string{dir}, Private: plugintest.ShortFolder(t),
		Logger: slog.New(slog.NewTextHandler(t.Output(), nil)),
	}
}

// sumOfSelf returns the checksum of the test binary, which acts as every
// plugin.
var sumOfSelf = sync.OnceValues(func() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	_, sum, err := pluginfile.Sum(self)
	return sum, err
})

// selfEntry returns a lock file entry for the test binary under the given name.
// The entry describes an eager assignor called "sticky".
func selfEntry(t testing.TB, name string) plugin.Locked {
	t.Helper()
	sum, err := sumOfSelf()
	if err != nil {
		t.Fatal(err)
	}

	p := anEntry(name)
	p.Assignor = "sticky"
	p.Version = "0.0.0"
	p.SHA256[pluginfile.Platform()] = sum
	return p
}

// lockSelf writes a lock file that lists the test binary under each of the
// given names.
func lockSelf(t testing.TB, cfg plugin.Config, names ...string) *plugin.Lock {
	t.Helper()
	lock := &plugin.Lock{}
	for _, name := range names {
		lock.Add(selfEntry(t, name))
	}
	relock(t, cfg, lock)
	return lock
}

func relock(t testing.TB, cfg plugin.Config, lock *plugin.Lock) {
	t.Helper()
	if err := lock.Write(cfg.Lock); err != nil {
		t.Fatal(err)
	}
}

// anEntry returns a valid entry for this platform.
func anEntry(name string) plugin.Locked {
	return plugin.Locked{
		Name:      name,
		Version:   "1.4.0",
		Protocol:  pluginfile.ProtocolVersion,
		Assignor:  "team-" + name,
		Rebalance: "eager",
		SHA256:    map[string]string{pluginfile.Platform(): strings.Repeat("a", 64)},
	}
}

// open opens a catalog, and closes it at the end of the test.
func open(t testing.TB, cfg plugin.Config) *plugin.Catalog {
	t.Helper()
	c, err := plugin.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return c
}

func load(t testing.TB, c *plugin.Catalog, name string) *plugin.Assignor {
	t.Helper()
	a, err := c.Load(name)
	if err != nil {
		t.Fatal(err)
	}
	record(a)
	return a
}

func ask(a *plugin.Assignor) error {
	_, err := a.Assign(context.Background(), supervisor.SelfTestGroups()[0])
	return err
}

// internals returns what is behind an assignor.
func internals(a *plugin.Assignor) *supervisor.Assignor {
	return a.HostTraits().Plugin.(*supervisor.Assignor)
}

// started maps each process that a loaded plugin has started to its supervisor.
var started sync.Map

// record makes [kill] find the processes of a plugin that has not started yet.
func record(a *plugin.Assignor) {
	owner := internals(a).Supervisor
	start := owner.StartProcess
	owner.StartProcess = func(ctx context.Context, launch *process.Launch) (*process.Process, error) {
		proc, err := start(ctx, launch)
		if err == nil {
			started.Store(proc, owner)
		}
		return proc, err
	}
}

// kill kills a running plugin's processes, and waits until the host notices.
func kill(t testing.TB, a *plugin.Assignor) {
	t.Helper()
	before := a.Stats().Failures

	// Find them all first, because the host restarts the plugin at once.
	var running []*process.Process
	for proc, owner := range started.Range {
		if owner == internals(a).Supervisor {
			running = append(running, proc.(*process.Process))
		}
	}
	for _, proc := range running {
		proc.Kill()
	}
	plugintest.Until(t, "the host counts the exit", func() bool { return a.Stats().Failures > before })
}

// privateDir returns the private folder of the only catalog that uses cfg.
func privateDir(t testing.TB, cfg plugin.Config) string {
	t.Helper()
	names := plugintest.InFolder(t, cfg.Private)
	if len(names) != 1 {
		t.Fatalf("private folders = %q, want one", names)
	}
	return filepath.Join(cfg.Private, names[0])
}
