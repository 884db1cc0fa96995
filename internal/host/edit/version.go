package edit

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/describe"
)

// Version names the latest policy of a chain, or is "" if that cannot change.
func Version(chain *describe.Chain) string { return versionOf(chain).name }

// A version describes the policy of an assignor and its fallbacks.
type version struct {
	name     string    // the parts' names, joined; "" if the policy cannot change
	complete time.Time // until then, a source may be half written
	refused  error     // why sources have not adopted a later change
	unlogged error     // the part of refused that no assignor has logged
	parts    []part    // never changed in place
}

// A part is the version of one [describe.Source]. Each is accepted or rejected
// by itself. A policy of which nothing can be pinned has one part, with only a
// name.
type part struct {
	name     string
	replaced string // the version that was accepted before
	link     int    // 0 for the first assignor
	signals  []string
	pin      func(context.Context) context.Context // makes the assignor use this version; nil if it cannot
	policy   call.Policy                           // nil if pin is
	plugin   call.Plugin                           // may be nil
	// forced is true if the part is in use only because the accepted one is
	// gone. It must still pass a dry run to start a rebalance.
	forced bool
}

// canPin reports whether any part can be used after its policy has changed.
func (v *version) canPin() bool {
	return slices.ContainsFunc(v.parts, func(p part) bool { return p.pin != nil })
}

// part returns a zero part if there is none at that position.
func (v *version) part(i int) part {
	if i >= len(v.parts) {
		return part{}
	}
	return v.parts[i]
}

// pin returns a context with which the assignors use this version, if they can.
func (v *version) pin(ctx context.Context) context.Context {
	for _, p := range v.parts {
		if p.pin != nil {
			ctx = p.pin(ctx)
		}
	}
	return ctx
}

// with returns the version with one part exchanged.
func (v *version) with(i int, p part) version {
	parts := slices.Clone(v.parts)
	p.replaced = parts[i].name
	parts[i] = p
	return version{name: nameOf(parts), parts: parts}
}

func nameOf(parts []part) string {
	names := make([]string, len(parts))
	for i, p := range parts {
		names[i] = p.name
	}
	return strings.Join(names, ",")
}

// versionOf reads the latest version of each of a chain's sources.
func versionOf(chain *describe.Chain) (v version) {
	for _, source := range chain.Sources() {
		v.add(source)
	}

	v.name = nameOf(v.parts)
	// Parts that cannot be pinned cannot be tried apart, so they get one
	// verdict.
	if len(v.parts) > 1 && !v.canPin() {
		v.parts = []part{{name: v.name}}
	}
	return v
}

// maxName is the length of the longest version that serves as its own name.
const maxName = 64

// shortName returns a name that fits a join, a log line and a metric's label:
// the version itself, or else a hash of it. It is never empty, which would mean
// that the policy cannot change.
func shortName(version string) string {
	isOdd := func(r rune) bool { return r < ' ' || r > '~' }
	if version != "" && len(version) <= maxName && !strings.ContainsFunc(version, isOdd) {
		return version
	}
	sum := sha256.Sum256([]byte(version))
	return hex.EncodeToString(sum[:6])
}

// add appends the latest version of a source as a part. v is complete only when
// all its sources are. A panic in PolicyVersion counts as a refusal.
func (v *version) add(source describe.Source) {
	p := part{link: source.Link, policy: source.Policy, plugin: source.Plugin}
	var complete time.Time
	refused := guard.Call(func() (refused error) { // it may be the application's code
		p.name, complete, refused = source.PolicyVersion()
		return refused
	})

	// Pin's name replaces the one above, so that it matches the pinned version
	// even if the source has changed in between.
	if source.Policy != nil {
		p.name, p.signals, p.pin = source.Policy.Pin()
	} else {
		p.name = shortName(p.name)
	}
	v.parts = append(v.parts, p)

	if complete.After(v.complete) {
		v.complete = complete
	}
	v.refused = errors.Join(v.refused, refused)
	if p.pin == nil || p.plugin != nil { // a rules file logs its own refusals
		v.unlogged = errors.Join(v.unlogged, refused)
	}
}

// Keep makes the accepted version of each plugin outlast upgrades, until
// Release. [Watch.Run] calls both.
func (w *Watch) Keep() { w.setKeeping(true) }

// Release lets replaced versions of plugins end.
func (w *Watch) Release() { w.setKeeping(false) }

func (w *Watch) setKeeping(keeping bool) {
	if w == nil {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.keeping = keeping
	w.keepLocked()
}

// keepLocked keeps the processes of the accepted plugins running, in place of
// those kept so far. If one has ended, as when it was withdrawn, the member has
// only the latest version left, which becomes the accepted one.
func (w *Watch) keepLocked() {
	// The old plugins are released last, so that one which stays accepted is
	// kept throughout.
	defer w.release()
	w.release = func() {}
	if !w.keeping || !w.edits.pins() {
		return
	}

	// The first call finds the plugins that have ended, and holds the others
	// until the second has kept the version that results.
	release, ended := w.edits.accepted.keep()
	defer release()
	for _, i := range ended {
		w.edits.force(i)
	}
	w.release, _ = w.edits.accepted.keep()
}

// keep keeps the processes of the version's plugins running until release is
// called. It also returns the indexes of the parts whose process has ended.
func (v *version) keep() (release func(), ended []int) {
	var releases []func()
	for i, p := range v.parts {
		if p.plugin == nil {
			continue
		}
		release, found := p.plugin.Keep(p.name)
		releases = append(releases, release)
		if !found {
			ended = append(ended, i)
		}
	}

	return func() {
		for _, release := range releases {
			release()
		}
	}, ended
}
