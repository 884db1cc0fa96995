//go:build unix

package sentinel

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/assignkit/assignkit/internal/kafka/sentinelproto"
)

// streamFD is the file descriptor of the sentinel's end of the socket pair.
const streamFD = 3

// child is the sentinel's main function. It returns the exit code.
func child() int {
	signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2)
	closeInherited()
	conn, err := openStream(streamFD)
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: internal flag; the sentinel process must be started by the program itself\n",
			marker)
		return 2
	}
	// Standard error is a pipe to the member's process. After that process
	// dies, writing to the pipe would kill the sentinel before it sends
	// LeaveGroup.
	if null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0); err == nil {
		_ = unix.Dup2(int(null.Fd()), unix.Stderr)
		_ = null.Close()
	}
	debug.FreeOSMemory() // release memory used by package initializers
	if out := sentinelproto.Keep(context.Background(), conn); out.Err != nil {
		return 1 // no process is left to receive the error
	}
	return 0
}

// openStream turns a descriptor into a connection, which has a copy of it.
func openStream(fd uintptr) (net.Conn, error) {
	file := os.NewFile(fd, "stream")
	// A file that stays open is closed by the garbage collector. Its number
	// may by then be that of the connection to the broker.
	defer func() { _ = file.Close() }()
	return net.FileConn(file)
}

// closeInherited closes descriptors leaked by the parent. It keeps the Go
// runtime's descriptors, which are marked close-on-exec.
func closeInherited() {
	dir := "/dev/fd"
	if _, err := os.Stat("/proc/self/fd"); err == nil {
		dir = "/proc/self/fd"
	}
	entries, err := filepath.Glob(dir + "/*")
	if err != nil {
		return
	}
	for _, e := range entries {
		fd, err := strconv.Atoi(filepath.Base(e))
		if err != nil || fd <= streamFD {
			continue
		}
		if flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0); err == nil && flags&unix.FD_CLOEXEC == 0 {
			_ = unix.Close(fd)
		}
	}
}
