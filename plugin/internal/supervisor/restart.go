package supervisor

import (
	"errors"
	"time"

	"github.com/assignkit/assignkit/internal/pluginerr"
)

// restartLater starts a process in the background after the backoff delay.
// Starting the process during the next call could exceed that call's deadline,
// and a broker does not retry a failed call. The caller holds s.mu.
func (s *Supervisor) restartLater(img *image) {
	// A plugin that has never run is retried only after Start. One loop serves
	// each version, and a closed supervisor takes no new tasks.
	if !s.keepRunning || img.restarting || s.closed.Err() != nil {
		return
	}

	img.restarting = true
	s.tasks.Go(func() {
		for s.awaitRestart(img) {
			err := s.awaitStart(s.pin(s.closed, img.version()))

			// ErrBackoff only means that another failure has extended the
			// delay.
			if err != nil && s.closed.Err() == nil && !errors.Is(err, pluginerr.ErrBackoff) {
				s.log.Warn("restarting the plugin failed; retrying", "error", err)
			}
		}
	})
}

// awaitRestart waits for the backoff. It reports false if no process is needed.
func (s *Supervisor) awaitRestart(img *image) bool {
	// Decide and update the flag under one lock. A failure in between would
	// otherwise rely on a restart loop that is about to end.
	s.mu.Lock()
	needed := img.current == nil && s.inUse(img) && s.closed.Err() == nil
	img.restarting = needed
	left := img.backoff.left(time.Now())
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
