package supervisor

import (
	"errors"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/pluginerr"
)

// Stats holds a plugin's state and counters. plugin.Stats describes the fields.
type Stats struct {
	Plugin          string
	Version         string
	Running         bool
	Starts          int64
	Answers         int64
	Failures        int64
	Causes          Causes
	LastFailure     string
	LastFailureTime time.Time
	Retry           time.Time
	Assigns         int64
	AssignTime      time.Duration
}

// noteFailure counts a failure, but not its cause.
func (s *Stats) noteFailure(err error, at time.Time) {
	s.Failures++
	s.LastFailure = err.Error()
	s.LastFailureTime = at
}

// Causes counts failures by cause. plugin.Causes describes the fields.
type Causes struct{ Refused, Start, Crash, Unresponsive, Answer, Other int64 }

// refusals lists the errors for a plugin that is missing or not allowed to run.
var refusals = []error{pluginerr.ErrNotFound, pluginerr.ErrNotLocked, pluginerr.ErrChanged, pluginerr.ErrUnsafe}

// count counts a failure under the first cause that it matches.
func (c *Causes) count(err error) {
	switch {
	case isAny(err, refusals...):
		c.Refused++
	case isAny(err, pluginerr.ErrStart):
		c.Start++
	case isAny(err, pluginerr.ErrCrashed):
		c.Crash++
	case isAny(err, pluginerr.ErrUnresponsive):
		c.Unresponsive++
	case isAny(err, pluginerr.ErrAnswer, pluginerr.ErrTooLarge):
		c.Answer++
	default:
		c.Other++
	}
}

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(e error) bool { return errors.Is(err, e) })
}

// recordAssign counts a finished Assign call and records its duration.
func (s *Supervisor) recordAssign(began time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stats.Assigns++
	s.stats.AssignTime += time.Since(began)
}

// Stats returns the plugin's state and counters.
func (s *Supervisor) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()

	out := s.stats
	out.Plugin = s.name
	if s.image != nil {
		out.Running = s.image.current != nil
		out.Retry = s.image.backoff.until
	}
	return out
}
