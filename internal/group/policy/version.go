package policy

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/optional"
	"github.com/assignkit/assignkit/strategy"
)

// Versioned is implemented by assignors whose policy can change while they are in
// use: rules files and plugins.
type Versioned interface {
	// PolicyVersion names the policy that Assign would use now. Until the time
	// complete, its file may be half written. The error says why a later change
	// was refused.
	PolicyVersion() (version string, complete time.Time, refused error)
}

// CanChange reports whether the policy of an assignor or its fallbacks can change.
func CanChange(a strategy.Assignor) bool { return versionOf(a).name != "" }

// A version describes the policy of an assignor and its fallbacks.
type version struct {
	name     string // "" if the policy cannot change
	complete time.Time
	refused  error
	unlogged error // the part of refused that no assignor has logged

	// pins is empty unless all of the policy can be used after it has changed.
	pins    []func(context.Context) context.Context
	signals []string // those that the pinned policy uses
}

// pin returns a context with which the assignors use this version, if they can.
func (v *version) pin(ctx context.Context) context.Context {
	for _, pin := range v.pins {
		ctx = pin(ctx)
	}
	return ctx
}

func versionOf(a strategy.Assignor) (v version) {
	var names []string
	for _, link := range Chain(a) {
		versioned, ok := strategy.As[Versioned](link)
		if !ok {
			versioned, ok = strategy.ConstrainerOf(link).(Versioned)
		}
		if ok {
			names = append(names, v.add(versioned))
		}
	}
	v.name = strings.Join(names, ",")
	if len(v.pins) < len(names) {
		v.pins, v.signals = nil, nil
	}
	return v
}

// add includes one assignor's policy, and returns its name.
func (v *version) add(versioned Versioned) string {
	name, complete, refused := versioned.PolicyVersion()
	v.refused = errors.Join(v.refused, refused)
	if complete.After(v.complete) {
		v.complete = complete
	}
	pinner, ok := versioned.(optional.PolicyPinner)
	if !ok {
		v.unlogged = errors.Join(v.unlogged, refused)
		return name
	}
	name, signals, pin := pinner.PinPolicy()
	v.pins, v.signals = append(v.pins, pin), append(v.signals, signals...)
	return name
}
