// Package pythontest builds Python assignor plugins for tests and finds their
// interpreter. It looks for python3 in the directory named by ASSIGNKIT_PYTHON,
// such as a virtual environment's bin, or else in PATH.
//
// Tests that use it need Python and the packages in
// plugin/python/requirements.txt, so they use the build tag python. The package
// itself compiles everywhere.
package pythontest

import (
	"context"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/plugin"
)

// Environment names the host's environment variables that a Python plugin
// inherits.
const Environment = "PATH"

// modules is a Python statement that imports the packages in requirements.txt.
const modules = "import cryptography, google.protobuf, grpc"

// Use selects the Python interpreter for a test. It fails the test if Python or
// a required package is missing.
func Use(t *testing.T) {
	t.Helper()
	if folder := os.Getenv("ASSIGNKIT_PYTHON"); folder != "" {
		t.Setenv("PATH", folder+string(os.PathListSeparator)+os.Getenv("PATH"))
	}
	if out, err := exec.CommandContext(t.Context(), "python3", "-c", modules).CombinedOutput(); err != nil {
		t.Fatalf("python3 cannot run plugins: %v\n%s\nInstall plugin/python/requirements.txt into a virtual environment, and set ASSIGNKIT_PYTHON to its bin.", err, out)
	}
}

// sdk is the folder that has the package assignkit_plugin.
func sdk(t *testing.T) string {
	t.Helper()
	mod, err := exec.CommandContext(t.Context(), "go", "env", "GOMOD").Output()
	if err != nil {
		t.Fatalf("finding the module: %v", err)
	}
	return filepath.Join(filepath.Dir(strings.TrimSpace(string(mod))), "plugin", "python")
}

// Run runs python3 in a folder, with assignkit_plugin importable, and returns
// its output.
func Run(t *testing.T, folder string, args ...string) string {
	t.Helper()
	return run(t, folder, "PYTHONPATH="+sdk(t), args)
}

// Alone runs python3 in a folder that has its own copy of assignkit_plugin.
func Alone(t *testing.T, folder string, args ...string) string {
	t.Helper()
	return run(t, folder, "PYTHONPATH=", args)
}

func run(t *testing.T, folder, path string, args []string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "python3", args...)
	cmd.Dir = folder
	cmd.Env = append(os.Environ(), path, "PYTHONDONTWRITEBYTECODE=1")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("python3 %q in %s: %v\n%s", args, folder, err, out)
	}
	return string(out)
}

// Build builds the plugin in folder as assignor-NAME in a temporary directory,
// and returns its path.
func Build(t *testing.T, folder, name string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "assignor-"+name)
	Run(t, folder, "-m", "assignkit_plugin.build", path)
	return path
}

// Open builds the plugin in the test's directory, and runs it until the test
// ends.
func Open(t *testing.T, name string) *plugin.Assignor {
	t.Helper()
	Use(t)
	cfg := plugin.Config{Private: t.TempDir(), StartTimeout: time.Minute, CallTimeout: time.Minute, Logger: slog.New(slog.NewTextHandler(t.Output(), nil))}
	a, err := plugin.Unlocked(context.Background(), cfg, Build(t, ".", name), Environment)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = a.Close() })
	return a
}

// Shared wraps a plugin so that its users cannot close it. One plugin process
// can then serve all the contract checks.
type Shared struct{ *plugin.Assignor }

// Close leaves the plugin running.
func (Shared) Close() error { return nil }

// Write builds a plugin from the given Python source, and returns its path.
func Write(t *testing.T, name, main string) string {
	t.Helper()
	folder := t.TempDir()
	if err := os.WriteFile(filepath.Join(folder, "__main__.py"), []byte(main), 0o600); err != nil {
		t.Fatal(err)
	}
	return Build(t, folder, name)
}
