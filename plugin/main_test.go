package plugin

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// TestMain acts as a plugin if the binary runs under a plugin's name.
func TestMain(m *testing.M) {
	if name, ok := strings.CutPrefix(filepath.Base(os.Args[0]), FilePrefix); ok {
		play(name)
		os.Exit(0)
	}
	tune.Parallel(16)
	goleak.VerifyTestMain(m)
}

// ranInSubprocess runs t in a new process of the test binary, in parallel with
// other such tests, and returns true. In that process it returns false.
//
// Tests that look for leftover children and goroutines, or that set environment
// variables, cannot run in parallel within one process.
func ranInSubprocess(t *testing.T) bool {
	t.Helper()
	const variable = "ASSIGNKIT_TEST_SUBPROCESS"
	if os.Getenv(variable) != "" {
		return false
	}
	t.Parallel()

	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	levels := strings.Split(t.Name(), "/")
	for i, name := range levels {
		levels[i] = "^" + regexp.QuoteMeta(name) + "$"
	}
	args := []string{"-test.v", "-test.run=" + strings.Join(levels, "/")}
	flag.Visit(func(f *flag.Flag) {
		inherited := []string{"test.short", "test.skip", "test.timeout", "test.gocoverdir"}
		if slices.Contains(inherited, f.Name) || !strings.HasPrefix(f.Name, "test.") {
			args = append(args, "-"+f.Name+"="+f.Value.String())
		}
	})

	cmd := exec.CommandContext(t.Context(), self, args...)
	cmd.Env = append(os.Environ(), variable+"=1")
	out, err := cmd.CombinedOutput()
	t.Logf("output of the subprocess:\n%s", out)
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()+" (") {
		t.Errorf("the subprocess ended with %v, want a PASS of this test", err)
	}
	return true
}

// executable installs this test binary in a folder as the named plugin, and
// returns the file's path.
func executable(t testing.TB, folder, name string) string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	path := filepath.Join(folder, FilePrefix+name)
	if err := os.Link(self, path); err != nil {
		data, err := os.ReadFile(self)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, data, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return path
}

// folder creates a folder that other users cannot write to.
func folder(t testing.TB) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "plugins")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}
