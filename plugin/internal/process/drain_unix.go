//go:build unix

package process

import (
	"os"
	"syscall"
)

// readBuffered reads from a non-blocking pipe, ignoring its deadline. It
// returns 0 if the pipe is empty or closed.
func readBuffered(pipe *os.File, p []byte) (n int) {
	if raw, err := pipe.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { n, _ = syscall.Read(int(fd), p) })
	}
	return max(n, 0)
}
