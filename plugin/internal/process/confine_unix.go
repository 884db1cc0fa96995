//go:build unix && !linux

package process

import (
	"os/exec"
	"syscall"
)

// confine gives the process its own process group. The process detects the
// application's exit when its standard input closes.
func confine(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }

// killGroup kills a process and its process group.
func killGroup(pid int) {
	_ = syscall.Kill(-pid, syscall.SIGKILL)
	_ = syscall.Kill(pid, syscall.SIGKILL)
}
