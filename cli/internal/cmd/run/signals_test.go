//go:build linux

package run_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// exitVariable makes the program exit with code 0 on SIGTERM.
const exitVariable = "ASSIGNKIT_TEST_RUN_EXITS"

// printSignals prints each signal. After SIGWINCH it leaves its process group.
func printSignals() {
	signals := make(chan os.Signal, 100)
	signal.Notify(signals,
		unix.SIGHUP, unix.SIGINT, unix.SIGQUIT, unix.SIGTERM, unix.SIGUSR1, unix.SIGUSR2, unix.SIGWINCH)
	fmt.Println(os.Getpid())
	for s := range signals {
		if s == unix.SIGTERM && os.Getenv(exitVariable) != "" {
			return
		}
		if s == unix.SIGWINCH {
			_ = unix.Setpgid(0, 0)
		}
		fmt.Println(s)
	}
}

// startProgram starts cmd as the command, and waits for its program. The
// returned function checks that the program receives a signal once. It sends
// SIGUSR2 through the command as a marker, which a duplicate would precede. The
// marker also keeps the next signal from merging with this one.
func startProgram(t *testing.T, cmd *exec.Cmd) (expectOnce func(syscall.Signal)) {
	t.Helper()
	cmd.Env = append(cmd.Environ(), roleVariable+"=command")
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewReader(out)
	var program int
	if _, err := fmt.Fscanln(lines, &program); err != nil {
		t.Fatal(err)
	}
	process, err := os.FindProcess(program) // a handle, as the id is free again if the program exits
	if err != nil {
		t.Fatal(err)
	}
	kill := func() { _ = process.Kill() }
	timeout := time.AfterFunc(time.Minute, kill)
	t.Cleanup(func() {
		timeout.Stop()
		kill()
		_ = cmd.Wait()
	})
	expect := func(sig syscall.Signal) {
		t.Helper()
		line, _ := lines.ReadString('\n')
		if line != sig.String()+"\n" {
			t.Fatalf("the program received %q, want %q", line, sig)
		}
	}
	return func(sig syscall.Signal) {
		t.Helper()
		expect(sig)
		_ = cmd.Process.Signal(unix.SIGUSR2)
		expect(unix.SIGUSR2)
	}
}

// A signal reaches the program once, whether it is sent to the command or to
// its process group.
func TestSignalledOnce(t *testing.T) {
	t.Parallel()
	cmd := exec.Command(os.Args[0])
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	expectOnce := startProgram(t, cmd)
	for range 2 { // the program shares the command's process group in the first pass, but not in the second
		for _, sig := range []syscall.Signal{unix.SIGTERM, unix.SIGINT, unix.SIGHUP, unix.SIGQUIT, unix.SIGUSR1} {
			for _, pid := range []int{-cmd.Process.Pid, cmd.Process.Pid} {
				_ = unix.Kill(pid, sig)
				expectOnce(sig)
			}
		}
		_ = cmd.Process.Signal(unix.SIGWINCH)
		expectOnce(unix.SIGWINCH)
	}
}
