package plugin

import (
	"encoding/hex"
	"os"
	"time"
)

// PolicyVersion returns the latest version, such as "1.4.0@5c0b1a2f9e01": the
// plugin's own, and the first 12 digits of its SHA-256. Consumers call it to notice
// a reload. The time is always zero, because the lock file rules out a
// half-written executable. The error says why the last reload or start was refused.
func (a *Assignor) PolicyVersion() (version string, complete time.Time, refused error) {
	s := a.supervisor
	s.mu.Lock()
	defer s.mu.Unlock()
	i := s.image
	version = i.version()
	switch {
	case i == nil:
		return version, complete, s.gone
	case s.refused == nil && i.current == nil && isAny(i.cause, refusals...):
		return version, complete, i.cause
	}
	return version, complete, s.refused
}

// version names the image, which is nil for a plugin that may no longer run.
func (i *image) version() string {
	switch {
	case i == nil:
		return "none"
	case i.entry == nil:
		return i.description().version
	}
	return i.entry.policyVersion()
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

// verify returns an error if the executable was replaced without being locked. It
// would otherwise show only when a host next starts the plugin.
func (h *hosted) verify() error {
	h.catalog.mu.Lock()
	entry, path := h.entry, h.path
	h.catalog.mu.Unlock()
	info, err := os.Stat(path)
	if err == nil && !h.wasVerified(info) {
		err = entry.compareFile(path)
	}
	if err != nil {
		return &Error{Plugin: h.name, Op: "upgrade", Err: err}
	}
	h.verified = info
	return nil
}

func (h *hosted) wasVerified(info os.FileInfo) bool {
	return h.verified != nil && os.SameFile(h.verified, info) && h.verified.ModTime().Equal(info.ModTime())
}
