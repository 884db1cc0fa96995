package subprocess

import (
	"os/exec"
	"runtime"
)

// StartOnThread starts cmd on a thread that lives as long as the process. Linux
// sends Pdeathsig to the child when its parent thread exits, and Go ends a
// thread when a goroutine that has locked it returns. If the start succeeds,
// exited is called once cmd.ProcessState has the result.
func StartOnThread(cmd *exec.Cmd, exited func()) error {
	started := make(chan error)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()

		err := cmd.Start()
		started <- err
		if err == nil {
			_ = cmd.Wait()
			exited()
		}
	}()
	return <-started
}
