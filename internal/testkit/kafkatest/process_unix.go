//go:build unix && !linux

package kafkatest

import (
	"os/exec"
	"syscall"
)

// group gives a command its own process group, so that Ctrl-C does not reach
// it.
func group(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }

// signal sends a signal to a running command's process group.
func signal(cmd *exec.Cmd, s syscall.Signal) error { return syscall.Kill(-cmd.Process.Pid, s) }
