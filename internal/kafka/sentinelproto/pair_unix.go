//go:build unix

package sentinelproto

import (
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Pair returns two connected sockets of a kind such as [unix.SOCK_STREAM]: a
// connection for this process, and a file for a child. Both are close-on-exec.
func Pair(kind int) (net.Conn, *os.File, error) {
	near, far, err := filePair(kind)
	if err != nil {
		return nil, nil, err
	}
	conn, err := net.FileConn(near)
	_ = near.Close() // conn has its own copy of the descriptor
	if err != nil {
		_ = far.Close()
		return nil, nil, err
	}
	return conn, far, nil
}

func filePair(kind int) (near, far *os.File, err error) {
	syscall.ForkLock.RLock() // prevents a fork before close-on-exec is set
	defer syscall.ForkLock.RUnlock()
	fds, err := unix.Socketpair(unix.AF_UNIX, kind, 0)
	if err != nil {
		return nil, nil, err
	}
	unix.CloseOnExec(fds[0])
	unix.CloseOnExec(fds[1])

	// Make our end non-blocking, so that waiting on it does not occupy a
	// thread.
	if err := unix.SetNonblock(fds[0], true); err != nil {
		_, _ = unix.Close(fds[0]), unix.Close(fds[1])
		return nil, nil, err
	}
	return os.NewFile(uintptr(fds[0]), "socket"), os.NewFile(uintptr(fds[1]), "socket"), nil
}
