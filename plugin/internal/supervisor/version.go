package supervisor

import "time"

// PolicyVersion returns the latest version, and why the last reload or start
// was refused. It implements strategy.Versioned, and complete is always zero.
func (a *Assignor) PolicyVersion() (version string, complete time.Time, refused error) {
	supervisor := a.Supervisor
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

// version identifies an image: by its lock file entry, or else by the version
// that the plugin reports. The image is nil for a plugin that may no longer
// run.
func (i *image) version() string {
	switch {
	case i == nil:
		return "none"
	case i.entry == nil:
		return i.description().version
	}
	return i.entry.PolicyVersion()
}

// RecordReload records the result of a reload, for [Assignor.PolicyVersion].
func (s *Supervisor) RecordReload(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refused = err
}
