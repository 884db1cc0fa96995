//go:build !unix

package kafkatest

import (
	"errors"
	"os/exec"
	"syscall"
)

func group(*exec.Cmd) {}

// signal supports only SIGKILL on systems without process groups.
func signal(cmd *exec.Cmd, s syscall.Signal) error {
	if s == syscall.SIGKILL {
		return cmd.Process.Kill()
	}
	return errors.New("processes cannot be stopped in an orderly way on this system")
}
