//go:build unix

package suite

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
)

func TestLongPrivateFolderGetsShortSocketFolder(t *testing.T) {
	dir := plugintest.Folder(t)
	cfg := testConfig(t, dir)
	cfg.Private = filepath.Join(cfg.Private, strings.Repeat("x", 60))
	if err := os.Mkdir(cfg.Private, 0o700); err != nil {
		t.Fatal(err)
	}
	plugintest.Install(t, dir, "sticky")
	lockSelf(t, cfg, "sticky")
	catalog := open(t, cfg)

	if err := ask(load(t, catalog, "sticky")); err != nil {
		t.Fatal(err)
	}

	if err := catalog.Close(); err != nil {
		t.Errorf("Close = %v, want nil", err)
	}
}

func TestUnusablePrivateFolderFailsTheStart(t *testing.T) {
	dir := plugintest.Folder(t)
	cfg := testConfig(t, dir)
	cfg.Private = filepath.Join(cfg.Private, "none")
	plugintest.Install(t, dir, "sticky")
	lockSelf(t, cfg, "sticky")

	if err := use(cfg); !errors.Is(err, plugin.ErrStart) || !errors.Is(err, plugin.ErrPrivate) ||
		!errors.Is(err, os.ErrNotExist) {
		t.Errorf("a call with a missing folder = %v, want ErrStart, ErrPrivate and os.ErrNotExist", err)
	}

	plugintest.Write(t, cfg.Private, "no folder", 0o600)
	if err := use(cfg); !errors.Is(err, plugin.ErrStart) || !errors.Is(err, plugin.ErrPrivate) ||
		!errors.Is(err, syscall.ENOTDIR) {
		t.Errorf("a call with a file as the folder = %v, want ErrStart, ErrPrivate and ENOTDIR", err)
	}
}

func TestSwappedBeforeTheFirstCall(t *testing.T) {
	dir := plugintest.Folder(t)
	cfg := testConfig(t, dir)
	log := filepath.Join(t.TempDir(), "log")
	lockScript(t, cfg, "p", script{log: log})
	assignor := load(t, open(t, cfg), "p")

	script{version: "2", log: log}.put(t, dir, "p")
	if err := ask(assignor); !errors.Is(err, plugin.ErrChanged) {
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

func TestSwappedBeforeARestart(t *testing.T) {
	dir := plugintest.Folder(t)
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
	if err := os.RemoveAll(privateDir(t, cfg)); err != nil {
		t.Fatal(err)
	}
	kill(t, assignor)
	if err := ask(assignor); !errors.Is(err, plugin.ErrChanged) {
		t.Errorf("Assign without the copy = %v, want ErrChanged", err)
	}

	script{log: log}.put(t, dir, "p")
	plugintest.Until(t, "the plugin responds", func() bool { return ask(assignor) == nil })
}

func TestOnlyFoldersOfDeadHostsAreSwept(t *testing.T) {
	dir := plugintest.Folder(t)
	cfg := testConfig(t, dir)
	lockScript(t, cfg, "sticky", script{})
	for _, other := range []string{"ak-notes", "ak-123"} { // an unrelated folder, and a folder still being created
		if err := os.Mkdir(filepath.Join(cfg.Private, other), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	killed, _ := hostProcess(t, cfg)
	ofKilled := plugintest.InFolder(t, cfg.Private)
	_, end := hostProcess(t, cfg)
	both := plugintest.InFolder(t, cfg.Private)
	if len(ofKilled) != 3 || len(both) != 4 {
		t.Fatalf("folders with one and two hosts = %v and %v, want 3 and 4", ofKilled, both)
	}

	if err := use(cfg); err != nil { // this process acts as a third host
		t.Fatal(err)
	}
	if got := plugintest.InFolder(t, cfg.Private); len(got) != 4 {
		t.Errorf("folders with two live hosts = %v, want 4", got)
	}

	if err := killed.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = killed.Wait()
	if err := use(cfg); err != nil {
		t.Fatal(err)
	}
	if got := plugintest.InFolder(t, cfg.Private); len(got) != 3 {
		t.Errorf("folders after one host was killed = %v, want 3", got)
	}

	end()
	if got := strings.Join(plugintest.InFolder(t, cfg.Private), " "); got != "ak-123 ak-notes" {
		t.Errorf("folders without a live host = %s, want ak-123 ak-notes", got)
	}
}

func TestConcurrentCatalogsLeaveNothing(t *testing.T) {
	dir := plugintest.Folder(t)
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

	if left := plugintest.InFolder(t, cfg.Private); len(left) != 0 {
		t.Errorf("the private folder holds %v, want nothing", left)
	}
}

// A plugin gets only the variables in its lock entry and those for the
// handshake.
func TestPluginGetsOnlyListedVariables(t *testing.T) {
	dir := plugintest.Folder(t)
	cfg := testConfig(t, dir)
	out := filepath.Join(t.TempDir(), "environment")
	entry := script{out: out}.put(t, dir, "p")
	entry.Environment = []string{"GIVEN", "NOT_SET"}
	relock(t, cfg, &plugin.Lock{Plugins: []plugin.Locked{entry}})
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
