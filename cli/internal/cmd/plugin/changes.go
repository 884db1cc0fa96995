package plugin

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/pluginfile"
)

// clone copies a lock file's contents, so that they can be compared after
// edits.
func clone(l *pluginfile.Lock) *pluginfile.Lock {
	out := &pluginfile.Lock{Version: l.Version, Plugins: slices.Clone(l.Plugins)}
	for i := range out.Plugins {
		out.Plugins[i].SHA256 = maps.Clone(out.Plugins[i].SHA256)
	}
	return out
}

// appendChanges describes the named plugins' lock entries and how they changed.
func appendChanges(dst []byte, before, after *pluginfile.Lock, names []string) []byte {
	for _, name := range names {
		was, known := before.Find(name)
		is, there := after.Find(name)
		switch {
		case !there:
			dst = fmt.Appendf(dst, "%s %s: removed from the lock file\n", was.Name, output.Clean(was.Version))
			continue
		case !known:
			dst = fmt.Appendf(dst, "%s %s: new\n", is.Name, output.Clean(is.Version))
		default:
			dst = fmt.Appendf(dst, "%s %s: %s\n", is.Name, output.Clean(is.Version), changed(was, is))
		}
		dst = appendAllowed(dst, is)
	}
	return dst
}

// changed describes the differences between two entries.
func changed(was, is pluginfile.Locked) string {
	var changes []string
	differs := func(name, was, is string) {
		if was != is {
			changes = append(changes, fmt.Sprintf("%s was %s", name, output.Clean(was)))
		}
	}
	differs("version", was.Version, is.Version)
	differs("assignor", kind(was), kind(is))
	differs("environment", environment(was), environment(is))

	// Compare the checksums of every platform that either entry has.
	platforms := slices.AppendSeq(slices.Collect(maps.Keys(is.SHA256)), maps.Keys(was.SHA256))
	slices.Sort(platforms)
	for _, platform := range slices.Compact(platforms) {
		old, had := was.SHA256[platform]
		switch sum, has := is.SHA256[platform]; {
		case !had:
			changes = append(changes, platform+" is new")
		case !has:
			changes = append(changes, platform+" is no longer locked")
		case sum != old:
			changes = append(changes, platform+" has a new sha256")
		}
	}

	// The entries may also differ in a field that is not described above.
	if len(changes) == 0 && !reflect.DeepEqual(was, is) {
		changes = append(changes, "changed")
	}
	if len(changes) == 0 {
		return "unchanged"
	}
	return strings.Join(changes, ", ")
}

// appendAllowed appends a lock entry's assignor, protocol version, environment
// variables and checksums.
func appendAllowed(dst []byte, p pluginfile.Locked) []byte {
	dst = fmt.Appendf(dst, "  assignor     %s\n  protocol     %d\n  environment  %s\n", output.Clean(kind(p)), p.Protocol, environment(p))
	for _, platform := range slices.Sorted(maps.Keys(p.SHA256)) {
		dst = fmt.Appendf(dst, "  sha256 for %s\n    %s\n", platform, p.SHA256[platform])
	}
	return dst
}

// kind describes a plugin's assignor name, rebalance protocol, hooks and
// signals.
func kind(p pluginfile.Locked) string {
	text := p.Assignor + ", " + p.Rebalance
	if p.UserData {
		text += ", sends user data when joining"
	}
	if p.OnAssignment {
		text += ", is notified of assignments"
	}
	if p.Constraints {
		text += ", states constraints"
	}
	if len(p.Signals) > 0 {
		text += ", uses the signals " + strings.Join(p.Signals, ", ")
	}
	return text
}

func environment(p pluginfile.Locked) string {
	if len(p.Environment) == 0 {
		return "empty"
	}
	return strings.Join(p.Environment, ", ")
}
