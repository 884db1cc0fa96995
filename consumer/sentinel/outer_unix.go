//go:build unix

package sentinel

import (
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/assignkit/assignkit/internal/kafka/sentinelproto"
)

// outer returns the descriptor of the socket inherited from the "assignctl run"
// process. The socket stays open, so that child processes can use it too.
func outer() (int, error) {
	text := os.Getenv(Variable)
	fd, err := strconv.Atoi(text)
	if err != nil || fd < 0 {
		return -1, fmt.Errorf("%w: invalid value %q", ErrRun, text)
	}
	kind, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TYPE)
	if err != nil {
		return -1, fmt.Errorf("%w: descriptor %d: %w", ErrRun, fd, err)
	}
	if kind != unix.SOCK_DGRAM {
		return -1, fmt.Errorf("%w: descriptor %d is not a datagram socket", ErrRun, fd)
	}
	return fd, nil
}

func checkOuter() error {
	_, err := outer()
	return err
}

// askOuter sends one end of a new socket pair to the "assignctl run" process.
// Unlike the inherited socket, the new socket is not shared, so it closes when
// this process dies.
func askOuter() (*session, error) {
	fd, err := outer()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrStart, err)
	}
	conn, far, err := sentinelproto.Pair(unix.SOCK_STREAM)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrStart, err)
	}
	defer func() { _ = far.Close() }() // the receiving process gets its own copy of the descriptor
	if err := sentinelproto.Give(fd, far); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("%w: sending the socket to assignctl run failed: %w", ErrStart, err)
	}
	return newSession(conn, nil, nil), nil
}
