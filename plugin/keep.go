package plugin

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/optional"
)

var (
	_ optional.PolicyPinner = (*Assignor)(nil)
	_ optional.PolicyKeeper = (*Assignor)(nil)
)

// PinPolicy is for the hosts of an assignor. It returns the latest version and its
// signals. With a context from pin, calls go to that version while it is kept, and
// afterwards to the latest; see [Assignor.KeepPolicy].
func (a *Assignor) PinPolicy() (version string, signals []string, pin func(context.Context) context.Context) {
	version, _, _ = a.PolicyVersion()
	pin = func(ctx context.Context) context.Context { return a.supervisor.pin(ctx, version) }
	return version, slices.Clone(a.supervisor.says(pin(context.Background())).signals), pin
}

// KeepPolicy is for the hosts of an assignor. Until release is called, the version
// outlasts upgrades, and gets this Assignor's calls of UserData and OnAssignment.
// For a rollback, see [Assignor.UserData]. found is false if the version has
// ended already.
//
// A version that has never run ends with an upgrade. All versions end when the
// plugin is removed from the lock file.
func (a *Assignor) KeepPolicy(version string) (release func(), found bool) {
	s, k := a.supervisor, &keeper{a, version}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keepers[k] = true
	return func() { s.dropKeeper(k) }, s.imageOf(version).version() == version
}

// A keeper is a call of [Assignor.KeepPolicy] that has not been released.
type keeper struct {
	assignor *Assignor
	version  string
}

func (s *supervisor) dropKeeper(k *keeper) {
	s.mu.Lock()
	defer s.mu.Unlock()
	was := k.assignor.keptVersion()
	delete(s.keepers, k)
	k.assignor.recordUpgrade(was, k.assignor.keptVersion())
	if s.closed.Err() == nil {
		s.retireUnkept()
	}
}

// A pinKey finds a plugin's pinned version in a context.
type pinKey struct{ supervisor *supervisor }

func (s *supervisor) pin(ctx context.Context, version string) context.Context {
	return context.WithValue(ctx, pinKey{s}, version)
}

// pinKept pins the oldest version that the assignor's hosts keep. It is for hooks,
// which get no context from their caller.
func (a *Assignor) pinKept(ctx context.Context) context.Context {
	s := a.supervisor
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pin(ctx, a.keptVersion())
}

// A versionChange is a switch of an assignor's hosts to another version.
type versionChange struct{ from, to string }

// pinRollback pins the latest version, and reports whether it is a rollback of
// the kept one that the hosts have not accepted yet.
func (a *Assignor) pinRollback(ctx context.Context) (_ context.Context, pending bool) {
	s := a.supervisor
	s.mu.Lock()
	defer s.mu.Unlock()
	latest := s.image.version()
	kept := a.keptVersion()
	pending = latest != kept && a.upgraded == versionChange{from: latest, to: kept}
	return s.pin(ctx, latest), pending
}

// recordUpgrade notes a change of the kept version. The caller holds the
// supervisor's mu, as for the methods below.
func (a *Assignor) recordUpgrade(from, to string) {
	switch {
	case from == to:
	case a.upgraded == versionChange{from: to, to: from}:
		// A rollback may have passed without reading the other version's data.
		a.upgraded = versionChange{}
	default:
		a.upgraded = versionChange{from: from, to: to}
	}
}

// keptVersion returns the oldest version that the assignor's hosts keep, or
// else the latest.
func (a *Assignor) keptVersion() string {
	s := a.supervisor
	for _, i := range s.replaced {
		for k := range s.keepers {
			if k.assignor == a && k.version == i.version() {
				return k.version
			}
		}
	}
	return s.image.version()
}

// imageFor returns the version that ctx pins, or else the latest.
func (s *supervisor) imageFor(ctx context.Context) *image { return s.imageOf(s.pinned(ctx)) }

// pinned returns the version that ctx pins, or "". It needs no lock.
func (s *supervisor) pinned(ctx context.Context) string {
	version, _ := ctx.Value(pinKey{s}).(string)
	return version
}

func (s *supervisor) imageOf(version string) *image {
	for _, i := range s.replaced {
		if i.version() == version {
			return i
		}
	}
	return s.image
}

func (s *supervisor) inUse(i *image) bool { return i == s.image || slices.Contains(s.replaced, i) }

// retireUnkept ends the replaced versions that no host keeps.
func (s *supervisor) retireUnkept() {
	all := s.replaced
	s.replaced = nil
	for _, i := range all {
		if s.isKept(i) {
			s.replaced = append(s.replaced, i)
		} else {
			s.retire(i)
		}
	}
}

// isKept reports whether a replaced version stays. An upgrade to the same
// executable takes its place, as it may have other environment variables.
func (s *supervisor) isKept(i *image) bool {
	hasRun := i.description().policy.confirmed
	if s.image == nil || s.image.version() == i.version() || !hasRun {
		return false
	}
	for k := range s.keepers {
		if k.version == i.version() {
			return true
		}
	}
	return false
}
