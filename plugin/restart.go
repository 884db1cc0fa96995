package plugin

import (
	"errors"
	"time"
)

// restartLater starts a process in the background after the backoff delay.
// Starting the process during the next call could exceed that call's deadline,
// and a broker does not retry a failed call. The caller holds s.mu.
func (s *supervisor) restartLater(i *image) {
	if !s.keepRunning || i.restarting || s.closed.Err() != nil {
		return
	}
	i.restarting = true
	s.clearing.Go(func() {
		for s.awaitRestart(i) {
			p, err := s.acquire(s.pin(s.closed, i.version()))
			if err == nil {
				s.release(p)
			} else if s.closed.Err() == nil && !errors.Is(err, ErrBackoff) {
				s.log.Warn("restarting the plugin failed; retrying", "error", err)
			}
		}
	})
}

// awaitRestart waits for the backoff. It reports false if no process is needed.
func (s *supervisor) awaitRestart(i *image) bool {
	s.mu.Lock()
	needed := i.current == nil && s.inUse(i) && s.closed.Err() == nil
	i.restarting = needed
	left := i.backoff.left(time.Now())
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
