package plugin

import (
	"errors"
	"time"
)

// restartLater starts a process in the background after the backoff delay.
// Starting the process during the next call could exceed that call's deadline,
// and a broker does not retry a failed call. The caller holds s.mu.
func (s *supervisor) restartLater() {
	if !s.keepRunning || s.restarting || s.closed.Err() != nil {
		return
	}
	s.restarting = true
	s.clearing.Go(func() {
		for s.awaitRestart() {
			p, err := s.acquire(s.closed)
			if err == nil {
				s.release(p)
			} else if s.closed.Err() == nil && !errors.Is(err, ErrBackoff) {
				s.log.Warn("restarting the plugin failed; retrying", "error", err)
			}
		}
	})
}

// awaitRestart waits for the backoff. It reports false if no process is needed.
func (s *supervisor) awaitRestart() bool {
	s.mu.Lock()
	needed := s.current == nil && s.image != nil && s.closed.Err() == nil
	s.restarting = needed
	left := s.backoff.left(time.Now())
	s.mu.Unlock()
	if !needed {
		return false
	}
	select {
	case <-time.After(left):
		return true
	case <-s.closed.Done():
		return false
	}
}
