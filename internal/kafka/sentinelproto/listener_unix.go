//go:build unix

package sentinelproto

import (
	"errors"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// A Listener receives connections from group members in descendant processes.
// Each member passes the file descriptor of a private stream over an inherited
// Unix socket. This process then acts as that member's sentinel. A stream ends
// when the member's process exits, even if other processes still hold the
// inherited socket.
type Listener struct {
	conn *net.UnixConn
	far  *os.File
}

// NewListener opens a listener.
func NewListener() (*Listener, error) {
	conn, far, err := Pair(unix.SOCK_DGRAM)
	if err != nil {
		return nil, err
	}

	return &Listener{conn: conn.(*net.UnixConn), far: far}, nil
}

// Far returns the end of the socket that a child process inherits.
func (l *Listener) Far() *os.File { return l.far }

// Next waits for a member to pass its stream. It skips messages that carry no
// file descriptor, and fails once the listener is closed.
func (l *Listener) Next() (net.Conn, error) {
	for {
		conn, err := l.next()
		if err == nil || errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrDeadlineExceeded) {
			return conn, err
		}
	}
}

func (l *Listener) next() (net.Conn, error) {
	oob := make([]byte, unix.CmsgSpace(4*4))
	_, n, _, _, err := l.conn.ReadMsgUnix(make([]byte, 16), oob)
	if err != nil {
		return nil, err
	}
	messages, err := unix.ParseSocketControlMessage(oob[:n])
	if err != nil {
		return nil, err
	}

	var all []int
	for i := range messages {
		if fds, err := unix.ParseUnixRights(&messages[i]); err == nil {
			all = append(all, fds...)
		}
	}

	// Only the first descriptor is used, so the others would leak.
	for i, fd := range all {
		unix.CloseOnExec(fd)
		if i > 0 {
			_ = unix.Close(fd)
		}
	}
	if len(all) == 0 {
		return nil, errors.New("a message without a stream")
	}

	f := os.NewFile(uintptr(all[0]), "stream")
	defer func() { _ = f.Close() }() // the connection has its own file descriptor
	return net.FileConn(f)
}

// CloseAt sets a deadline after which Next fails.
func (l *Listener) CloseAt(at time.Time) { _ = l.conn.SetReadDeadline(at) }

// Close closes the listener. Streams that it has returned stay open.
func (l *Listener) Close() error { return errors.Join(l.conn.Close(), l.far.Close()) }

// Give passes one end of a stream to the [Listener] at the other end of socket.
func Give(socket int, stream *os.File) error {
	return unix.Sendmsg(socket, []byte{1}, unix.UnixRights(int(stream.Fd())), nil, unix.MSG_DONTWAIT)
}
