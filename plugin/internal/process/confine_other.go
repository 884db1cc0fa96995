//go:build !unix

package process

import (
	"os"
	"os/exec"
)

func confine(*exec.Cmd) {}

func limitMemory(int, int64) error { return nil }

func waitFor(cmd *exec.Cmd, ended func()) error {
	err := cmd.Wait()
	ended()
	return err
}

func killGroup(pid int) {
	if p, err := os.FindProcess(pid); err == nil {
		_ = p.Kill()
	}
}

func killMarked(string) {}

func startWatchdog(int, string) (stop func(), err error) { return func() {}, nil }

func isExiting(int) bool { return false }
