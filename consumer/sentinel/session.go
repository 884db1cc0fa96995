package sentinel

import (
	"net"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/sentinelproto"
	"github.com/assignkit/assignkit/internal/wait"
)

// A session is the connection to one sentinel process. A goroutine writes
// queued messages in order. An update of the member's state or OAuth token
// replaces the last queued message if that message is of the same kind. The
// sentinel treats EOF as the member's death, so the connection must stay open
// until the sentinel exits or receives Goodbye.
type session struct {
	conn  net.Conn
	kill  func() error  // kills the sentinel and returns its exit error; nil under assignctl run
	ready chan error    // receives the startup result
	ended chan struct{} // closed when the sentinel has ended

	mu      sync.Mutex
	waiting []*sentinelproto.Message
	written chan struct{} // closed when the queue is flushed or the stream breaks
	broken  bool
	over    bool // no more messages may be sent
	wake    wait.Signal
}

// newSession returns a session over conn. The caller closes the ended channel
// when the sentinel exits. If that channel is nil, EOF on conn signals the
// exit.
func newSession(conn net.Conn, ended chan struct{}, kill func() error) *session {
	s := &session{
		conn: conn, kill: kill, ready: make(chan error, 1), ended: ended,
		wake: wait.NewSignal(), written: make(chan struct{}),
	}
	close(s.written)
	byStream := ended == nil
	if byStream {
		s.ended = make(chan struct{})
	}
	go s.write()
	go func() {
		s.ready <- sentinelproto.ReadResponse(conn)
		if byStream {
			_, _ = conn.Read(make([]byte, 1)) // blocks until EOF
			close(s.ended)
		}
	}()
	return s
}

// send queues a message, and reports whether it was written within the given
// time. If that time is 0, it returns true immediately.
func (s *session) send(message *sentinelproto.Message, timeout time.Duration) bool {
	s.mu.Lock()
	if s.broken || s.over {
		s.mu.Unlock()
		return true // the sentinel is gone
	}

	// The writer closes s.written whenever it has emptied the queue, so the
	// next message needs a new channel.
	if len(s.waiting) == 0 && wait.Closed(s.written) { // if it is open, the previous message is still being written
		s.written = make(chan struct{})
	}

	// The sentinel needs only the latest state and the latest token.
	last := len(s.waiting) - 1
	supersedes := last >= 0 &&
		(message.Member != nil && s.waiting[last].Member != nil || message.Token != nil && s.waiting[last].Token != nil)
	if supersedes {
		s.waiting[last] = message
	} else {
		s.waiting = append(s.waiting, message)
	}
	written := s.written
	s.mu.Unlock()

	s.wake.Notify()

	if timeout == 0 {
		return true
	}
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-written:
		return true
	case <-timer.C:
		return false
	}
}

// flushed waits until all queued messages are written. It returns false if the
// stream is broken.
func (s *session) flushed() bool {
	s.mu.Lock()
	written := s.written
	s.mu.Unlock()
	<-written
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.broken
}

// isFlushed reports whether no message waits or is being written.
func (s *session) isFlushed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return wait.Closed(s.written)
}

// write sends the queued messages.
func (s *session) write() {
	for range s.wake {
		for {
			s.mu.Lock()
			if len(s.waiting) == 0 || s.broken {
				s.waiting = nil
				s.closeWritten()
				over := s.over || s.broken
				s.mu.Unlock()
				if over {
					return
				}
				break
			}
			m := s.waiting[0]
			s.waiting = s.waiting[1:]
			s.mu.Unlock()
			line, err := sentinelproto.Encode(m)
			if err == nil {
				_, err = s.conn.Write(line)
			}
			if err != nil {
				s.mu.Lock()
				s.broken = true
				s.mu.Unlock()
			}
		}
	}
}

func (s *session) closeWritten() {
	if !wait.Closed(s.written) {
		close(s.written)
	}
}

// goodbye asks the sentinel to exit, and waits briefly until it does.
func (s *session) goodbye() {
	heard := s.send(&sentinelproto.Message{Goodbye: true}, endTime)
	switch {
	case heard:
		select {
		case <-s.ended:
		case <-time.After(endTime):
		}
	case s.kill == nil:
		return // keep the stream open, so a suspended sentinel still gets Goodbye
	}
	_ = s.abandon()
}

// abandon kills the sentinel if it is our child, and releases the session. It
// returns the sentinel's exit error.
func (s *session) abandon() (err error) {
	if s.kill != nil {
		err = s.kill()
	}
	_ = s.conn.Close() // unblocks the writer goroutine
	s.mu.Lock()
	s.broken, s.over = true, true
	s.mu.Unlock()
	s.wake.Notify()
	return err
}
