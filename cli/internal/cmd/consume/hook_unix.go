//go:build unix

package consume

import (
	"os/exec"
	"syscall"
)

// killTogether makes cancelling cmd also kill the processes that it starts.
func killTogether(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
}
