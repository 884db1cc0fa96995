// Package memconn provides in-memory connections for tests in virtual time.
package memconn

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// A socket is one end of an in-memory connection. Like TCP, it buffers writes
// and reports a closed peer on the next read. kfake.VirtualNetwork uses
// net.Pipe, which does neither. With net.Pipe, a write to a busy broker would
// block while Sarama holds a mutex, and that stops the virtual clock.
type socket struct {
	addr  net.Addr
	peer  *socket
	delay time.Duration

	mu            *sync.Mutex // shared with peer
	changed       sync.Cond
	received      bytes.Buffer
	readDeadline  time.Time
	writeDeadline time.Time
	closed        bool
	underWay      []segment // what the peer has sent, in the order of arrival
}

// A segment is one write on its way. That of a Close has no data.
type segment struct {
	due  time.Time
	data []byte
}

// Addr is a TCP address that need not exist.
type Addr string

// Network returns "tcp".
func (Addr) Network() string  { return "tcp" }
func (a Addr) String() string { return string(a) }

// Pair returns the two ends of a connection, with local addresses a and b.
func Pair(a, b net.Addr) (net.Conn, net.Conn) { return DelayedPair(a, b, 0) }

// DelayedPair is like [Pair], but each write and each Close reaches the other
// end after a delay. Writes do not wait for each other.
func DelayedPair(a, b net.Addr, delay time.Duration) (net.Conn, net.Conn) {
	mu := new(sync.Mutex)
	x := &socket{addr: a, mu: mu, delay: delay}
	y := &socket{addr: b, mu: mu, delay: delay}
	x.peer, y.peer = y, x
	x.changed.L, y.changed.L = mu, mu
	return x, y
}

func expired(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }

func (s *socket) opError(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: s.addr, Addr: s.peer.addr, Err: err}
}

func (s *socket) Read(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		for len(s.underWay) > 0 && expired(s.underWay[0].due) {
			s.received.Write(s.underWay[0].data)
			s.underWay = s.underWay[1:]
		}
		switch {
		case s.closed:
			return 0, s.opError("read", net.ErrClosed)
		case expired(s.readDeadline):
			return 0, s.opError("read", os.ErrDeadlineExceeded)
		case s.received.Len() > 0 || len(b) == 0:
			return s.received.Read(b)
		case s.peer.closed && len(s.underWay) == 0:
			return 0, io.EOF
		}
		s.wait()
	}
}

// wait waits for a change, an arrival or the read deadline. The caller holds mu.
func (s *socket) wait() {
	until := s.readDeadline
	if len(s.underWay) > 0 && (until.IsZero() || s.underWay[0].due.Before(until)) {
		until = s.underWay[0].due
	}
	if !until.IsZero() {
		defer time.AfterFunc(time.Until(until), func() { s.update(func() {}) }).Stop()
	}
	s.changed.Wait()
}

// update runs change with mu held, and wakes the readers of both ends.
func (s *socket) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
	s.changed.Broadcast()
	s.peer.changed.Broadcast()
}

func (s *socket) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return 0, s.opError("write", net.ErrClosed)
	case expired(s.writeDeadline):
		return 0, s.opError("write", os.ErrDeadlineExceeded)
	case s.peer.closed:
		return len(b), nil
	}
	s.send(b)
	s.peer.changed.Broadcast()
	return len(b), nil
}

// send passes a copy of b to the peer. The caller holds mu.
func (s *socket) send(b []byte) {
	if s.delay == 0 {
		s.peer.received.Write(b)
		return
	}
	s.peer.underWay = append(s.peer.underWay, segment{time.Now().Add(s.delay), bytes.Clone(b)})
}

func (s *socket) Close() error {
	s.update(func() {
		if !s.closed {
			s.send(nil)
		}
		s.closed = true
	})
	return nil
}

func (s *socket) SetDeadline(t time.Time) error {
	s.update(func() { s.readDeadline, s.writeDeadline = t, t })
	return nil
}

func (s *socket) SetReadDeadline(t time.Time) error {
	s.update(func() { s.readDeadline = t })
	return nil
}

func (s *socket) SetWriteDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writeDeadline = t
	return nil
}

func (s *socket) LocalAddr() net.Addr  { return s.addr }
func (s *socket) RemoteAddr() net.Addr { return s.peer.addr }
