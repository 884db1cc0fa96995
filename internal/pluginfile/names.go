package pluginfile

import (
	"fmt"

	"github.com/assignkit/assignkit/internal/pluginerr"
)

// ValidName reports whether name is a valid plugin name. A name has up to 63
// characters: lowercase letters and digits, with "-", "_" or "." allowed
// between them.
func ValidName(name string) bool { return pluginWord().MatchString(name) }

// CheckName returns an error unless [ValidName] accepts name.
func CheckName(name string) error {
	if !ValidName(name) {
		return fmt.Errorf("%w: invalid plugin name %q: use up to 63 lowercase letters and digits, with \"-\", \"_\" "+
			"or \".\" between them", pluginerr.ErrUnsafe, name)
	}
	return nil
}

// CheckAssignorName rejects a Kafka protocol name that a lock file cannot store.
func CheckAssignorName(name string) error {
	if !wireName().MatchString(name) {
		return fmt.Errorf("invalid assignor name %q: use 1 to 249 letters, digits, \".\", \"_\" and \"-\"", name)
	}
	return nil
}

// MaxSignals is the maximum number of signals that a plugin may use.
const MaxSignals = 64

// CheckSignals checks that signal names are valid, sorted and unique.
func CheckSignals(names []string) error {
	if len(names) > MaxSignals {
		return fmt.Errorf("too many signals: at least %d, and the maximum is %d", len(names), MaxSignals)
	}

	for i, name := range names {
		switch {
		case !wireName().MatchString(name):
			return fmt.Errorf("invalid signal name %q: use 1 to 249 letters, digits, \".\", \"_\" and \"-\"", name)
		case i > 0 && names[i-1] >= name:
			return fmt.Errorf("signals %q and %q are duplicates or not sorted", names[i-1], name)
		}
	}
	return nil
}
