package plugin

import (
	"encoding/hex"
	"time"
)

// PolicyVersion returns the version in use, such as "1.4.0@5c0b1a2f9e01": the
// plugin's own, and the first 12 digits of its SHA-256. Consumers call it to notice
// a reload. The time is always zero, because the lock file rules out a
// half-written executable. The error says why the last reload or start was refused.
func (a *Assignor) PolicyVersion() (version string, complete time.Time, refused error) {
	s := a.supervisor
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.image == nil:
		return "none", complete, s.gone
	case s.image.entry == nil:
		version = a.said.version
	default:
		version = s.image.entry.policyVersion()
	}
	if s.refused == nil && s.current == nil && isAny(s.cause, refusals...) {
		return version, complete, s.cause
	}
	return version, complete, s.refused
}

func (p *Locked) policyVersion() string {
	sum, _ := p.sum(Platform()) // an entry without it is never loaded
	return p.Version + "@" + hex.EncodeToString(sum[:min(6, len(sum))])
}

// reloaded records the result of a reload.
func (s *supervisor) reloaded(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refused = err
}
