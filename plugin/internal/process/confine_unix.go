//go:build unix && !linux

package process

import (
	"os/exec"
	"syscall"
)

// confine gives the process its own process group. The process detects the
// host's exit when its standard input closes.
func confine(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }

// limitMemory does nothing, as there is no way to limit another process.
func limitMemory(int, int64) error { return nil }

// waitFor waits for a process to exit, and then runs the callback.
func waitFor(cmd *exec.Cmd, ended func()) error {
	err := cmd.Wait()
	ended()
	return err
}

// killGroup kills a process and its process group.
func killGroup(pid int) {
	_ = syscall.Kill(-pid, syscall.SIGKILL)
	_ = syscall.Kill(pid, syscall.SIGKILL)
}

// killMarked does nothing, because there is no portable way to read another
// process's environment.
func killMarked(string) {}

// isExiting returns false, because there is no portable way to find out.
func isExiting(int) bool { return false }
