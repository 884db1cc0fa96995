//go:build unix

package suite

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/strategies/sticky"
)

func init() {
	plays["rewrites"] = func() {
		replacement := []byte("#!/bin/sh\nexit 9\n")
		//nolint:gosec // it has to be run
		if os.Remove(os.Args[0]) != nil || os.WriteFile(os.Args[0], replacement, 0o500) != nil {
			os.Exit(8)
		}
		plugin.Serve(sticky.Assignor{})
	}
}

// Describe must fail if the plugin modifies the private copy of its executable.
func TestDescribePluginThatChangesItsCopy(t *testing.T) {
	dir := plugintest.Folder(t)

	p, err := plugin.Describe(t.Context(), testConfig(t, dir), plugintest.Install(t, dir, "rewrites"))

	if !errors.Is(err, plugin.ErrChanged) {
		t.Errorf("Describe = %v, %v, want ErrChanged", p, err)
	}
}

// If the private copy of an executable has been modified, the host does not run
// it again.
func TestChangedCopyIsReplaced(t *testing.T) {
	dir := plugintest.Folder(t)
	cfg := testConfig(t, dir)
	log := filepath.Join(t.TempDir(), "log")
	lockScript(t, cfg, "p", script{log: log})
	catalog := open(t, cfg)
	assignor := load(t, catalog, "p")
	if err := ask(assignor); err != nil {
		t.Fatal(err)
	}

	copies, err := filepath.Glob(filepath.Join(privateDir(t, cfg), "run-*", "assignor-p"))
	if err != nil || len(copies) != 1 {
		t.Fatalf("private copies = %q, %v, want one", copies, err)
	}
	if err := os.Remove(copies[0]); err != nil {
		t.Fatal(err)
	}
	plugintest.Write(t, copies[0], "#!/bin/sh\nexit 9\n", 0o500)
	kill(t, assignor)

	if err := ask(assignor); err != nil {
		t.Errorf("Assign after the copy changed = %v, want nil", err)
	}
	const want = "started 1, asked 1, started 1, asked 1"
	if got := strings.Join(lines(log), ", "); got != want {
		t.Errorf("the plugin's log = %q, want %q", got, want)
	}

	// Once the original has changed too, there is nothing to copy.
	plugintest.Write(t, filepath.Join(dir, "assignor-p"), "#!/bin/sh\nexit 9\n", 0o755)
	if err := os.RemoveAll(privateDir(t, cfg)); err != nil {
		t.Fatal(err)
	}
	kill(t, assignor)
	if err := ask(assignor); !errors.Is(err, plugin.ErrChanged) {
		t.Errorf("Assign after the original changed = %v, want ErrChanged", err)
	}
}
