//go:build linux

package run_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/assignkit/assignkit/cli/internal/cmd/run"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
)

// roleVariable makes the test binary act as assignctl run, or as the program
// that assignctl run starts.
const roleVariable = "ASSIGNKIT_TEST_RUN"

func TestMain(m *testing.M) {
	switch os.Getenv(roleVariable) {
	case "":
		os.Exit(m.Run())
	case "command":
		_ = os.Setenv(roleVariable, "program")
		cmd := run.NewCommand(&iostreams.Streams{Err: os.Stderr, Name: "assignctl"})
		cmd.SetArgs([]string{"--", os.Args[0]})
		if err := cmd.ExecuteContext(context.Background()); err != nil {
			os.Exit(1)
		}
	case "program":
		printSignals()
	}
}

// terminal opens a pseudo-terminal and returns both ends.
func terminal(t *testing.T) (typed, line *os.File) {
	t.Helper()
	typed, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { _ = typed.Close() })
	if err := unix.IoctlSetPointerInt(int(typed.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Skip(err)
	}
	n, err := unix.IoctlGetInt(int(typed.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Skip(err)
	}
	line, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { _ = line.Close() })
	return typed, line
}

// The terminal sends ^C to the program even with redirected input, so the
// command must not forward it.
func TestInterruptedOnce(t *testing.T) {
	t.Parallel()
	typed, line := terminal(t)
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), exitVariable+"=1")
	cmd.Stderr = line
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true, Ctty: 2}
	expectOnce := startProgram(t, cmd)
	for range 10 {
		_, err := typed.WriteString("\x03")
		if err != nil {
			t.Fatal(err)
		}
		expectOnce(unix.SIGINT)
	}
	_ = cmd.Process.Signal(unix.SIGTERM)
	err := cmd.Wait()
	if err != nil {
		t.Errorf("the command ended with %v, want success", err)
	}
}
