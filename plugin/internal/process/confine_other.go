//go:build !unix

package process

import (
	"os"
	"os/exec"
)

func confine(*exec.Cmd) {}

func killGroup(pid int) {
	if p, err := os.FindProcess(pid); err == nil {
		_ = p.Kill()
	}
}

func startWatchdog(int, string) (stop func(), err error) { return func() {}, nil }
