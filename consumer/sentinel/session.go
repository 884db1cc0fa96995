package sentinel

import (
	"net"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/sentinelproto"
)

// A session is a stream to one sentinel. What is to be said is written by a goroutine of its own, in order; of what is about the same only the
// latest is. A sentinel takes the end of the stream for the member's death: so the stream is never closed before the sentinel has ended, or
// has been told goodbye.
type session struct {
	conn  net.Conn
	kill  func() error  // has a sentinel that is a child of this process end, and returns how; nil for another one's
	ready chan error    // has the sentinel's answer
	ended chan struct{} // closed when the sentinel has ended

	mu      sync.Mutex
	waiting []*sentinelproto.Message
	written chan struct{} // closed when nothing waits any more, or the stream is broken
	broken  bool
	over    bool // nothing is to be written any more
	wake    chan struct{}
}

// newSession returns a session whose sentinel has the other end of conn. The caller closes ended; if it is nil the stream's end is the
// sentinel's.
func newSession(conn net.Conn, ended chan struct{}, kill func() error) *session {
	s := &session{conn: conn, kill: kill, ready: make(chan error, 1), ended: ended, wake: make(chan struct{}, 1), written: make(chan struct{})}
	close(s.written)
	byStream := ended == nil
	if byStream {
		s.ended = make(chan struct{})
	}
	go s.write()
	go func() {
		s.ready <- sentinelproto.ReadResponse(conn)
		if byStream {
			_, _ = conn.Read(make([]byte, 1)) // nothing more is said
			close(s.ended)
		}
	}()
	return s
}

// send has a message written, and reports whether it was within a time; 0 is not to wait, which is reported as if it was.
func (s *session) send(m *sentinelproto.Message, wait time.Duration) bool {
	s.mu.Lock()
	if s.broken || s.over {
		s.mu.Unlock()
		return true // there is nobody to wait for
	}
	if len(s.waiting) == 0 {
		select {
		case <-s.written:
			s.written = make(chan struct{})
		default: // the one before is being written
		}
	}
	if n := len(s.waiting); n > 0 && (m.Member != nil && s.waiting[n-1].Member != nil || m.Token != nil && s.waiting[n-1].Token != nil) {
		s.waiting[n-1] = m
	} else {
		s.waiting = append(s.waiting, m)
	}
	written := s.written
	s.mu.Unlock()
	select {
	case s.wake <- struct{}{}:
	default:
	}
	if wait == 0 {
		return true
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-written:
		return true
	case <-timer.C:
		return false
	}
}

// flushed waits until all is written; false if the stream is broken.
func (s *session) flushed() bool {
	s.mu.Lock()
	written := s.written
	s.mu.Unlock()
	<-written
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.broken
}

// write writes what waits.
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
	select {
	case <-s.written:
	default:
		close(s.written)
	}
}

// goodbye tells the sentinel that nothing is to be done, and waits for its end, but not for long.
func (s *session) goodbye() {
	heard := s.send(&sentinelproto.Message{Goodbye: true}, endTime)
	switch {
	case heard:
		select {
		case <-s.ended:
		case <-time.After(endTime):
		}
	case s.kill == nil:
		return // it may be stopped, and is to find the goodbye when it goes on: the stream stays as it is
	}
	_ = s.abandon()
}

// abandon ends the sentinel, if that is up to this process, and what belongs to the session. It returns how the sentinel ended.
func (s *session) abandon() (err error) {
	if s.kill != nil {
		err = s.kill()
	}
	_ = s.conn.Close() // its writer ends with it
	s.mu.Lock()
	s.broken, s.over = true, true
	s.mu.Unlock()
	select {
	case s.wake <- struct{}{}:
	default:
	}
	return err
}
