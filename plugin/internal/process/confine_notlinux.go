//go:build !linux

package process

import "os/exec"

// limitMemory does nothing, as there is no way to limit another process.
func limitMemory(int, int64) error { return nil }

// waitFor waits for a process to exit, and then runs the callback.
func waitFor(cmd *exec.Cmd, ended func()) error {
	err := cmd.Wait()
	ended()
	return err
}

// killMarked does nothing, because there is no portable way to read another
// process's environment.
func killMarked(string) {}

// isExiting returns false, because there is no portable way to find out.
func isExiting(int) bool { return false }
