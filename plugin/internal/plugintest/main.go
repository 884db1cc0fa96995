// Package plugintest has what the tests of plugin hosts share: a test binary
// that acts as its own plugins, fake processes on virtual time, and checks for
// leaks.
package plugintest

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/internal/testkit/poll"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// Main runs a package's tests. If the binary runs under a plugin's name, Main
// runs that plugin's function from plays instead.
func Main(m *testing.M, plays map[string]func()) {
	name, ok := strings.CutPrefix(filepath.Base(os.Args[0]), pluginfile.FilePrefix)
	if !ok {
		tune.Parallel(16)
		goleak.VerifyTestMain(m)
		return
	}

	play, ok := plays[name]
	if !ok {
		fmt.Fprintf(os.Stderr, "nobody plays %q\n", name)
		os.Exit(3)
	}
	play()
	os.Exit(0)
}

// Patience is a timeout that is long enough not to expire, even on a busy
// machine.
const Patience = 30 * time.Second

// RanInSubprocess runs t in a new process of the test binary, in parallel with
// other such tests, and returns true. In that process it returns false.
//
// Tests that look for leftover children and goroutines, or that set environment
// variables, cannot run in parallel within one process.
func RanInSubprocess(t *testing.T) bool {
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

// Until waits for a condition.
func Until(t testing.TB, what string, is func() bool) {
	t.Helper()
	if !poll.Within(30*time.Second, 2*time.Millisecond, is) {
		t.Fatalf("timed out, want this to hold: %s", what)
	}
}

// LinuxOnly skips a test on other systems.
func LinuxOnly(t testing.TB) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux shows what is left of processes, and limits their memory")
	}
}
