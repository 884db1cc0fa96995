package pluginfile

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/lazy"
	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/suggest"
	"github.com/assignkit/assignkit/strategy"
)

// DefaultLock is the default name of the lock file.
const DefaultLock = "assignors.lock"

// ProtocolVersion is the version of the plugin protocol that applications use.
// They run only the plugins that are locked for it.
const ProtocolVersion = 1

// CookieVariable tells a plugin that an application has started it. A lock file
// cannot pass on a variable whose name begins with it.
const CookieVariable = "ASSIGNKIT_PLUGIN"

// LockVersion is the version of lock files that this package writes, and the
// newest that it reads.
const LockVersion = 1

// A Lock is the content of a lock file, which lists the plugins that may run.
// See [ReadLock].
type Lock struct {
	Version int      `yaml:"version"` // the version of the file format
	Plugins []Locked `yaml:"plugins"` // sorted by name
}

// Locked is a lock file entry. It records how a plugin described itself when it
// was locked. The public plugin.Locked has the same fields.
type Locked struct {
	Name    string `yaml:"name"`    // the executable is named assignor-NAME
	Version string `yaml:"version"` // the plugin's own version

	Protocol     int    `yaml:"protocol"`                // the plugin protocol version
	Assignor     string `yaml:"assignor"`                // the Kafka protocol name
	Rebalance    string `yaml:"rebalance"`               // "eager" or "cooperative"
	UserData     bool   `yaml:"user-data,omitempty"`     // the plugin implements UserData
	OnAssignment bool   `yaml:"on-assignment,omitempty"` // the plugin implements OnAssignment

	// Constraints is true if the plugin states constraints. The file stores it
	// as a directive in a comment, not as a key. During a rolling deploy,
	// applications built with the last release read the same file, and they
	// would reject an unknown key.
	Constraints bool `yaml:"-"`
	// Signals lists the signals that the plugin uses, sorted. See
	// [strategy.SignalUser].
	Signals []string `yaml:"signals,omitempty,flow"`
	// Environment names the application's environment variables that the plugin
	// receives.
	Environment []string `yaml:"environment,omitempty,flow"`
	// SHA256 maps each platform to the executable's SHA-256, in hexadecimal. A
	// script uses the platform "any".
	SHA256 map[string]string `yaml:"sha256"`
}

var (
	hexSum       = lazy.Regexp(`^[0-9a-f]{64}$`)
	wireName     = lazy.Regexp(`^[A-Za-z0-9._-]{1,249}$`)
	platformName = lazy.Regexp(`^[a-z0-9]+/[a-z0-9]+$`)
	versionText  = lazy.Regexp(`^[!-~]{1,64}$`)
	variableName = lazy.Regexp(`^[A-Za-z_][A-Za-z0-9_]*$`)
	pluginWord   = lazy.Regexp(`^[a-z0-9]([a-z0-9._-]{0,61}[a-z0-9])?$`)
)

// Check returns an error for the first invalid field of an entry.
func (p *Locked) Check() error {
	if err := CheckName(p.Name); err != nil {
		return err
	}
	if err := CheckAssignorName(p.Assignor); err != nil {
		return err
	}
	switch {
	case p.Rebalance != strategy.ProtocolEager.String() && p.Rebalance != strategy.ProtocolCooperative.String():
		return fmt.Errorf("invalid rebalance value %q: use eager or cooperative", p.Rebalance)
	case p.Protocol < 1:
		return errors.New("the plugin protocol version is missing; add \"protocol: 1\"")
	case !versionText().MatchString(p.Version):
		return fmt.Errorf("invalid version %q: use 1 to 64 printable ASCII characters without spaces", p.Version)
	case len(p.SHA256) == 0:
		return errors.New("it has no sha256")
	}
	if err := CheckSignals(p.Signals); err != nil {
		return err
	}

	for _, platform := range slices.Sorted(maps.Keys(p.SHA256)) {
		if platform != AnyPlatform && !platformName().MatchString(platform) {
			return fmt.Errorf("invalid platform %q: use a name such as %s, or %q", platform, Platform(), AnyPlatform)
		}
		if !hexSum().MatchString(p.SHA256[platform]) {
			return fmt.Errorf("the sha256 for %s is not 64 lowercase hexadecimal digits", platform)
		}
	}

	for i, variable := range p.Environment {
		switch {
		case slices.Contains(p.Environment[:i], variable):
			return fmt.Errorf("the environment variable %s is listed twice", variable)
		case !variableName().MatchString(variable):
			return fmt.Errorf("invalid environment variable name %q", variable)
		case strings.HasPrefix(variable, "PLUGIN_"), strings.HasPrefix(variable, CookieVariable):
			return fmt.Errorf("the environment variable %s cannot be passed to a plugin: names that begin with "+
				"PLUGIN_ or %s are reserved", variable, CookieVariable)
		}
	}
	return nil
}

// Find returns the entry for the named plugin, and reports whether there is
// one.
func (l *Lock) Find(name string) (Locked, bool) {
	for _, p := range l.Plugins {
		if p.Name == name {
			return p, true
		}
	}
	return Locked{}, false
}

// Entry returns the named plugin's entry, or an error if this application may
// not run the plugin. path is the lock file's path.
func (l *Lock) Entry(name, path string) (*Locked, error) {
	if err := CheckName(name); err != nil {
		return nil, err
	}
	entry, ok := l.Find(name)
	if !ok {
		return nil, l.notListed(name, path)
	}

	if _, err := entry.sum(Platform()); err != nil {
		return nil, err
	}
	if entry.Protocol != ProtocolVersion {
		return nil, fmt.Errorf("%w: it is locked for plugin protocol version %d, but this application uses "+
			"version %d: rebuild it with a matching assignkit version and lock it again, or upgrade the application",
			pluginerr.ErrStart, entry.Protocol, ProtocolVersion)
	}
	return &entry, nil
}

// notListed returns the error for a name that the lock file at path lacks. It
// suggests a listed name that is similar.
func (l *Lock) notListed(name, path string) error {
	names := make([]string, len(l.Plugins))
	for i := range l.Plugins {
		names[i] = l.Plugins[i].Name
	}

	meant := suggest.Nearest(strings.TrimPrefix(name, FilePrefix), names)
	if meant == "" {
		return notLocked(path)
	}
	return fmt.Errorf("%w; or did you mean %q?", notLocked(path), meant)
}

// Compare returns an error unless the given SHA-256 matches the lock file's
// checksum for this platform.
func (p *Locked) Compare(path string, actual []byte) error {
	expected, err := p.sum(Platform())
	if err != nil || bytes.Equal(actual, expected) {
		return err
	}

	// A match with another platform's checksum allows a more helpful error.
	for _, platform := range slices.Sorted(maps.Keys(p.SHA256)) {
		if p.SHA256[platform] == hex.EncodeToString(actual) {
			return fmt.Errorf("%w: %s is the executable for %s, but this host is %s: install the one for this "+
				"platform", pluginerr.ErrChanged, path, platform, Platform())
		}
	}
	return fmt.Errorf("%w: the sha256 of %s is %x, but the lock file has %x; if the change is intended, lock it "+
		"again with \"assignctl plugin lock\"", pluginerr.ErrChanged, path, actual, expected)
}

// sum returns the SHA-256 for a platform, falling back to [AnyPlatform].
func (p *Locked) sum(platform string) ([]byte, error) {
	sum, ok := p.SHA256[platform]
	if !ok {
		sum, ok = p.SHA256[AnyPlatform]
	}
	if !ok {
		return nil, fmt.Errorf("%w: %s is locked for %s, not for %s: lock an executable for that platform too",
			pluginerr.ErrNotLocked, p.Name,
			strings.Join(slices.Sorted(maps.Keys(p.SHA256)), ", "), platform)
	}
	return hex.DecodeString(sum)
}

// Add adds an entry, replacing any entry with the same name. If the old and new
// entries have the same version and description, the checksums for other
// platforms are kept. An entry for a script replaces all checksums, because a
// script runs on every platform.
func (l *Lock) Add(entry Locked) {
	// The lock must not share memory with the caller's entry.
	entry.SHA256 = maps.Clone(entry.SHA256)
	entry.Environment = slices.Clone(entry.Environment)
	entry.Signals = slices.Clone(entry.Signals)

	index := slices.IndexFunc(l.Plugins, func(old Locked) bool { return old.Name == entry.Name })
	if index < 0 {
		l.Plugins = append(l.Plugins, entry)
		slices.SortFunc(l.Plugins, func(a, b Locked) int { return cmp.Compare(a.Name, b.Name) })
		return
	}

	old := l.Plugins[index]
	if _, script := entry.SHA256[AnyPlatform]; old.descriptionKey() == entry.descriptionKey() && !script {
		sums := map[string]string{}
		maps.Copy(sums, old.SHA256)
		maps.Copy(sums, entry.SHA256)
		entry.SHA256 = sums
	}
	l.Plugins[index] = entry
}

// descriptionKey formats the entry's description as a string, so that two
// entries can be compared.
func (p *Locked) descriptionKey() string {
	return fmt.Sprintf("%q %d %q %q %t %t %q",
		p.Version, p.Protocol, p.Assignor, p.Rebalance, p.UserData, p.OnAssignment, p.Signals)
}

func notLocked(lock string) error {
	return fmt.Errorf("%w: %s does not list it; review the plugin, then lock it with \"assignctl plugin lock "+
		"--lock %s PATH\"", pluginerr.ErrNotLocked, lock, lock)
}

// PolicyVersion returns the plugin's own version, and the first 12 digits of
// its SHA-256 for this platform, such as "1.4.0@5c0b1a2f9e01".
func (p *Locked) PolicyVersion() string {
	sum, _ := p.sum(Platform()) // an entry without it is never loaded
	return p.Version + "@" + hex.EncodeToString(sum[:min(6, len(sum))])
}

// SameFile reports whether two entries have the same checksum for this platform
// and the same environment variables.
func SameFile(a, b *Locked) bool {
	sumA, errA := a.sum(Platform())
	sumB, errB := b.sum(Platform())
	return errA == nil && errB == nil && slices.Equal(sumA, sumB) && slices.Equal(a.Environment, b.Environment)
}
