//go:build linux

package run_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"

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
	case "command", "counting command":
		_ = os.Setenv(roleVariable, strings.Replace(os.Getenv(roleVariable), "command", "program", 1))
		cmd := run.NewCommand(&iostreams.Streams{Err: os.Stderr, Name: "assignctl"})
		cmd.SetArgs([]string{"--", os.Args[0]})
		if err := cmd.ExecuteContext(context.Background()); err != nil {
			os.Exit(1)
		}
	case "program":
		tellSignals()
	case "counting program":
		printSignals()
	}
}

// tellSignals prints a line for each SIGINT, and returns on SIGTERM.
func tellSignals() {
	signals := make(chan os.Signal, 100)
	signal.Notify(signals, unix.SIGINT, unix.SIGTERM)
	fmt.Println("ready")
	for s := range signals {
		if s == unix.SIGTERM {
			return
		}
		fmt.Println("interrupted")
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
	const times = 10
	typed, line := terminal(t)
	out, in, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = out.Close() }()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), roleVariable+"=command")
	cmd.Stdout, cmd.Stderr = in, line
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true, Ctty: 2}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	_ = in.Close()
	defer time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() }).Stop()
	lines := bufio.NewScanner(out)
	if !lines.Scan() || lines.Text() != "ready" {
		t.Fatalf("it begins with %q", lines.Text())
	}
	for range times {
		time.Sleep(30 * time.Millisecond) // keep a late duplicate from merging with the next signal
		if _, err := typed.WriteString("\x03"); err != nil {
			t.Fatal(err)
		}
		if !lines.Scan() {
			t.Fatal("it is not interrupted")
		}
	}
	_ = cmd.Process.Signal(unix.SIGTERM)
	var more []string
	for lines.Scan() {
		more = append(more, lines.Text())
	}
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
	if len(more) > 0 {
		t.Errorf("it is interrupted %d times more often than somebody has pressed ^C: %s", len(more), strings.Join(more, ", "))
	}
}
