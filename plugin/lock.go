package plugin

import (
	"context"

	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin/internal/supervisor"
)

// DefaultLock is the default name of the lock file, "assignors.lock".
const DefaultLock = pluginfile.DefaultLock

// A Lock is the content of a new lock file, which lists the plugins that may
// run. To change an existing file, use "assignctl plugin lock".
type Lock struct {
	Plugins []Locked // sorted by name
}

// Locked is a lock file entry. It records how a plugin described itself when it
// was locked.
type Locked struct {
	Name    string // the executable is named assignor-NAME
	Version string // the plugin's own version

	Protocol     int    // the plugin protocol version
	Assignor     string // the Kafka protocol name
	Rebalance    string // "eager" or "cooperative"
	UserData     bool   // the plugin implements UserData
	OnAssignment bool   // the plugin implements OnAssignment

	// Constraints is true if the plugin states constraints.
	Constraints bool
	// Signals lists the signals that the plugin uses, sorted. See
	// [strategy.SignalUser].
	Signals []string
	// Environment names the application's environment variables that the plugin
	// receives.
	Environment []string
	// SHA256 maps each platform to the executable's SHA-256, in hexadecimal. A
	// script uses the platform "any".
	SHA256 map[string]string
}

// Add adds an entry, replacing any entry with the same name. If the old and new
// entries have the same version and description, the checksums for other
// platforms are kept. An entry for a script replaces all checksums, because a
// script runs on every platform.
func (l *Lock) Add(entry Locked) {
	file := l.file()
	file.Add(pluginfile.Locked(entry))

	l.Plugins = nil
	for _, p := range file.Plugins {
		l.Plugins = append(l.Plugins, Locked(p))
	}
}

// Write replaces the file at path atomically, with the plugins sorted by name.
// It refuses to write a file that [Open] would reject. The error is then
// [ErrLock], or [ErrUnsafe] if the folder is world-writable.
func (l *Lock) Write(path string) error { return l.file().Write(path) }

func (l *Lock) file() *pluginfile.Lock {
	file := &pluginfile.Lock{}
	for _, p := range l.Plugins {
		file.Plugins = append(file.Plugins, pluginfile.Locked(p))
	}
	return file
}

// Unlocked starts the executable at path as a plugin and returns it as an
// assignor. It is meant for a plugin's own tests: it reads no lock file and
// trusts the executable. environment names the application's environment
// variables to pass to the plugin. cfg.Lock and cfg.Folders are ignored. The
// caller must close the assignor.
func Unlocked(ctx context.Context, cfg Config, path string, environment ...string) (*Assignor, error) {
	inner, err := supervisor.Unlocked(ctx, cfg.forSupervisors(), path, environment...)
	if err != nil {
		return nil, err
	}
	return &Assignor{inner}, nil
}

// Describe runs the executable at path, without checking it against a lock
// file, and returns a lock file entry for it. It reads the plugin's description
// and runs a self-test, which validates the plugin's assignments for a few
// small groups. environment names the application's environment variables to
// pass to the plugin. cfg.Lock and cfg.Folders are ignored.
func Describe(ctx context.Context, cfg Config, path string, environment ...string) (Locked, error) {
	entry, err := supervisor.Describe(ctx, cfg.forSupervisors(), path, environment...)
	return Locked(entry), err
}
