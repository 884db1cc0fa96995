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

// printSignals prints each signal. After SIGWINCH it leaves its process group.
func printSignals() {
	signals := make(chan os.Signal, 100)
	signal.Notify(signals,
		unix.SIGHUP, unix.SIGINT, unix.SIGQUIT, unix.SIGTERM, unix.SIGUSR1, unix.SIGUSR2, unix.SIGWINCH)
	fmt.Println(os.Getpid())
	for s := range signals {
		if s == unix.SIGWINCH {
			_ = unix.Setpgid(0, 0)
		}
		fmt.Println(s)
	}
}

// A signal reaches the program once, whether it is sent to the command or to
// its process group. The test sends SIGUSR2 after each signal as a marker. A
// duplicate would be printed before the marker.
func TestSignalledOnce(t *testing.T) {
	t.Parallel()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), roleVariable+"=counting command")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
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
	kill := func() { _ = unix.Kill(program, unix.SIGKILL) }
	defer func() { kill(); _ = cmd.Wait() }()
	defer time.AfterFunc(time.Minute, kill).Stop()
	send := func(pid int, sig syscall.Signal) {
		t.Helper()
		_ = unix.Kill(pid, sig)
		if line, _ := lines.ReadString('\n'); line != sig.String()+"\n" {
			t.Fatalf("sent %q, and the program received %q", sig, line)
		}
	}
	for range 2 { // the program shares the command's process group in the first pass, but not in the second
		for _, sig := range []syscall.Signal{unix.SIGTERM, unix.SIGINT, unix.SIGHUP, unix.SIGQUIT, unix.SIGUSR1} {
			for _, pid := range []int{-cmd.Process.Pid, cmd.Process.Pid} {
				send(pid, sig)
				send(cmd.Process.Pid, unix.SIGUSR2)
			}
		}
		send(cmd.Process.Pid, unix.SIGWINCH)
	}
}
