//go:build unix

package sentinelproto

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Pair returns two connected sockets of a kind such as [unix.SOCK_STREAM]. Neither is inherited by what this process starts, unless that is
// asked for.
func Pair(kind int) (a, b *os.File, err error) {
	syscall.ForkLock.RLock() // between the making and the marking nothing is started
	defer syscall.ForkLock.RUnlock()
	fds, err := unix.Socketpair(unix.AF_UNIX, kind, 0)
	if err != nil {
		return nil, nil, err
	}
	unix.CloseOnExec(fds[0])
	unix.CloseOnExec(fds[1])
	// An end that is waited on, and not just handed on, is not to hold a thread up.
	if err := unix.SetNonblock(fds[0], true); err != nil {
		_, _ = unix.Close(fds[0]), unix.Close(fds[1])
		return nil, nil, err
	}
	return os.NewFile(uintptr(fds[0]), "socket"), os.NewFile(uintptr(fds[1]), "socket"), nil
}
