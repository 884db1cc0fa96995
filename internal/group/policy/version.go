package policy

import (
	"errors"
	"strings"
	"time"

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
}

func versionOf(a strategy.Assignor) (v version) {
	var names []string
	for _, link := range Chain(a) {
		versioned, ok := strategy.As[Versioned](link)
		if !ok {
			versioned, ok = strategy.ConstrainerOf(link).(Versioned)
		}
		if !ok {
			continue
		}
		name, complete, refused := versioned.PolicyVersion()
		names = append(names, name)
		v.refused = errors.Join(v.refused, refused)
		if complete.After(v.complete) {
			v.complete = complete
		}
	}
	v.name = strings.Join(names, ",")
	return v
}
