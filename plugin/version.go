package plugin

import (
	"encoding/hex"
	"os"
	"time"
)

// PolicyVersion returns the latest version, such as "1.4.0@5c0b1a2f9e01": the
// plugin's own, and the first 12 digits of its SHA-256. It implements
// [strategy.Versioned]. The time is always zero, because the lock file rules
// out a half-written executable. The error says why the last reload or start
// was refused.
func (a *Assignor) PolicyVersion() (version string, complete time.Time, refused error) {
	supervisor := a.supervisor
	supervisor.mu.Lock()
	defer supervisor.mu.Unlock()

	latest := supervisor.image
	version = latest.version()
	switch {
	case latest == nil:
		return version, complete, supervisor.gone
	case supervisor.refused == nil && latest.current == nil && isAny(latest.cause, refusals...):
		// No reload was refused, but the last start was.
		return version, complete, latest.cause
	}
	return version, complete, supervisor.refused
}

// version returns the image's version. The image is nil for a plugin that may
// no longer run.
func (i *image) version() string {
	switch {
	case i == nil:
		return "none"
	case i.entry == nil:
		return i.description().version
	}
	return i.entry.policyVersion()
}

// policyVersion formats the version as [Assignor.PolicyVersion] describes.
func (p *Locked) policyVersion() string {
	sum, _ := p.sum(Platform()) // an entry without it is never loaded
	return p.Version + "@" + hex.EncodeToString(sum[:min(6, len(sum))])
}

// recordReload records the result of a reload.
func (s *supervisor) recordReload(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refused = err
}

// verify returns an error if the executable was replaced without being locked. It
// would otherwise show only when a host next starts the plugin.
func (h *hosted) verify() error {
	h.catalog.mu.Lock()
	entry := h.entry
	path := h.path
	h.catalog.mu.Unlock()

	// Hashing reads the whole executable, so trust an earlier check while the
	// file and its modification time are the same.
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
