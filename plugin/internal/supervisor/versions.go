package supervisor

import (
	"context"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/call"
)

// PolicyVersion implements strategy.Versioned. It returns the latest version,
// and why the last reload of the lock file, or the last start, was refused.
//
// complete is the time until which clients wait for a policy that may be half
// written. It is always zero, as a plugin runs only if its checksum matches.
func (a *Assignor) PolicyVersion() (version string, complete time.Time, refused error) {
	supervisor := a.Supervisor
	supervisor.mu.Lock()
	defer supervisor.mu.Unlock()

	latest := supervisor.image
	version = latest.version()
	switch {
	case latest == nil:
		return version, complete, supervisor.gone // the plugin has left the lock file
	case supervisor.refused == nil && latest.current == nil && isAny(latest.cause, refusals...):
		// No reload was refused, but no process runs because the last start
		// was. refusals has the errors for an executable that is missing or may
		// not run. A crash is not one of them.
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

// RecordReload records the result of a reload, for [Assignor.PolicyVersion]. A
// failure counts as a refusal whatever its cause, as no call has failed.
func (s *Supervisor) RecordReload(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refused = err

	if err != nil && s.closed.Err() == nil {
		s.stats.noteFailure(err, time.Now())
		s.stats.Causes.Refused++
	}
}

// Keep keeps a version running across upgrades until release is called. That
// version gets this Assignor's calls of UserData and OnAssignment; for a
// rollback, see [Assignor.UserData]. found is false if the version has already
// ended.
//
// A version that has never run ends with an upgrade. All versions end when the
// plugin is removed from the lock file.
func (a *Assignor) Keep(version string) (release func(), found bool) {
	supervisor := a.Supervisor
	supervisor.mu.Lock()
	defer supervisor.mu.Unlock()

	kept := &keeper{a, version}
	supervisor.keepers[kept] = true
	found = supervisor.imageOf(version).version() == version
	return func() { supervisor.dropKeeper(kept) }, found
}

// A keeper is a call of [Assignor.Keep] that has not been released.
type keeper struct {
	assignor *Assignor
	version  string
}

// dropKeeper releases a kept version, which may move its assignor on to a later
// one.
func (s *Supervisor) dropKeeper(kept *keeper) {
	s.mu.Lock()
	defer s.mu.Unlock()

	before := kept.assignor.keptVersion()
	delete(s.keepers, kept)
	kept.assignor.recordUpgrade(before, kept.assignor.keptVersion())

	// A closed supervisor stops all versions itself, and takes no new tasks.
	if s.closed.Err() == nil {
		s.retireUnkept()
	}
}

// pin returns a context whose calls go to the given version while that is kept,
// and otherwise to the latest. It needs no lock.
func (s *Supervisor) pin(ctx context.Context, version string) context.Context {
	return call.Pin(ctx, s, version)
}

// pinKept pins the oldest version that the assignor's clients keep. It is for
// hooks, which get no context from their caller.
func (a *Assignor) pinKept(ctx context.Context) context.Context {
	s := a.Supervisor
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pin(ctx, a.keptVersion())
}

// A versionChange is a switch of an assignor's clients to another version.
type versionChange struct{ from, to string }

// pinRollback pins the latest version. pending reports whether that is a
// rollback which the clients have not accepted yet: they still keep the version
// to which they have upgraded from it.
func (a *Assignor) pinRollback(ctx context.Context) (_ context.Context, pending bool) {
	supervisor := a.Supervisor
	supervisor.mu.Lock()
	defer supervisor.mu.Unlock()

	latest := supervisor.image.version()
	kept := a.keptVersion()
	pending = latest != kept && a.upgraded == versionChange{from: latest, to: kept}
	return supervisor.pin(ctx, latest), pending
}

// recordUpgrade notes a change of the kept version, so that pinRollback can
// recognise its reversal. The caller holds the supervisor's mu.
func (a *Assignor) recordUpgrade(from, to string) {
	switch {
	case from == to:
	case a.upgraded == versionChange{from: to, to: from}:
		// This is a rollback. Forget it, so that undoing it counts as an
		// ordinary upgrade. The older version may have passed its dry run
		// without reading the newer version's data.
		a.upgraded = versionChange{}
	default:
		a.upgraded = versionChange{from: from, to: to}
	}
}

// keptVersion returns the oldest version that the assignor's clients keep, or
// else the latest. The caller holds the supervisor's mu.
func (a *Assignor) keptVersion() string {
	supervisor := a.Supervisor
	for _, img := range supervisor.replaced {
		for kept := range supervisor.keepers {
			if kept.assignor == a && kept.version == img.version() {
				return kept.version
			}
		}
	}
	return supervisor.image.version()
}

// imageFor returns the version that ctx pins, or else the latest. The caller
// holds s.mu.
func (s *Supervisor) imageFor(ctx context.Context) *image { return s.imageOf(s.pinned(ctx)) }

// pinned returns the version that ctx pins, or "". It needs no lock.
func (s *Supervisor) pinned(ctx context.Context) string {
	version, _ := call.Pinned(ctx, s).(string)
	return version
}

// imageOf returns the given version if it is kept, or else the latest. That is
// nil if the plugin may no longer run. The caller holds s.mu.
func (s *Supervisor) imageOf(version string) *image {
	for _, img := range s.replaced {
		if img.version() == version {
			return img
		}
	}
	return s.image
}

// inUse reports whether a version is the latest or is kept. The caller holds
// s.mu.
func (s *Supervisor) inUse(img *image) bool {
	return img == s.image || slices.Contains(s.replaced, img)
}

// retireUnkept ends the replaced versions that no client keeps. The rules of
// [Supervisor.dropUnused] apply.
func (s *Supervisor) retireUnkept() {
	all := s.replaced
	s.replaced = nil
	for _, img := range all {
		if s.isKept(img) {
			s.replaced = append(s.replaced, img)
		} else {
			s.retire(img)
		}
	}
}

// isKept reports whether a replaced version must keep running for a client. The
// caller holds s.mu.
func (s *Supervisor) isKept(img *image) bool {
	// A plugin that has left the lock file may not run in any version. A latest
	// version with the same executable takes this one's place, and may have
	// other environment variables.
	if s.image == nil || s.image.version() == img.version() {
		return false
	}

	// Only a process confirms the description. A version that has never run may
	// have no private copy of its executable, and the upgrade may have replaced
	// the original.
	if !img.description().policy.confirmed {
		return false
	}

	for k := range s.keepers {
		if k.version == img.version() {
			return true
		}
	}
	return false
}
