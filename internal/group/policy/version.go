package policy

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/optional"
	"github.com/assignkit/assignkit/strategy"
)

// Versioned is implemented by assignors whose policy can change while they are
// in use: rules files and plugins.
type Versioned interface {
	// PolicyVersion names the policy that Assign would use now. Until the time
	// complete, its file may be half written. The error says why a later change
	// was refused.
	PolicyVersion() (version string, complete time.Time, refused error)
}

// CanChange reports whether the policy of an assignor or its fallbacks can
// change.
func CanChange(a strategy.Assignor) bool { return versionOf(a).name != "" }

// A version describes the policy of an assignor and its fallbacks.
type version struct {
	name     string // "" if the policy cannot change
	complete time.Time
	refused  error
	unlogged error  // the part of refused that no assignor has logged
	parts    []part // never changed in place
}

// A part is the version of one rules file or plugin. Each is accepted or
// rejected by itself. A policy that cannot all be pinned has one part, with
// only a name.
type part struct {
	name     string
	replaced string            // the version that was accepted before
	fallback strategy.Assignor // nil for the first assignor
	signals  []string
	pin      func(context.Context) context.Context
	keeper   optional.PolicyKeeper // nil except for a plugin
	// forced is true if the part is in use only because the accepted one has
	// ended. It must still pass a dry run to start a rebalance.
	forced bool
}

// canPin reports whether the version can be used after the policy has changed.
func (v *version) canPin() bool { return v.part(0).pin != nil }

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

func versionOf(a strategy.Assignor) (v version) {
	for i, link := range Chain(a) {
		versioned, ok := strategy.As[Versioned](link)
		if !ok {
			versioned, ok = strategy.ConstrainerOf(link).(Versioned)
		}
		switch {
		case !ok:
		case i == 0:
			v.add(versioned, nil)
		default:
			v.add(versioned, link)
		}
	}

	v.name = nameOf(v.parts)
	if slices.ContainsFunc(v.parts, func(p part) bool { return p.pin == nil }) {
		v.parts = []part{{name: v.name}}
	}
	return v
}

// add includes one assignor's policy.
func (v *version) add(versioned Versioned, fallback strategy.Assignor) {
	name, complete, refused := versioned.PolicyVersion()
	v.refused = errors.Join(v.refused, refused)
	if complete.After(v.complete) {
		v.complete = complete
	}

	p := part{name: name, fallback: fallback}
	if pinner, ok := versioned.(optional.PolicyPinner); ok {
		p.name, p.signals, p.pin = pinner.PinPolicy()
		p.keeper, _ = versioned.(optional.PolicyKeeper)
	}
	if p.pin == nil || p.keeper != nil {
		v.unlogged = errors.Join(v.unlogged, refused)
	}

	v.parts = append(v.parts, p)
}
