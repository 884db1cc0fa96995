package plugin

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/internal/pluginfile"
	host "github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategy"
)

// withPath adds a parameter whose value is a path to a specification.
func withPath(spec, name, path string) string {
	separator := "?"
	if strings.Contains(spec, "?") {
		separator = "&"
	}
	escape := strings.NewReplacer("%", "%25", "&", "%26", ",", "%2C")
	return spec + separator + name + "=" + escape.Replace(filepath.ToSlash(path))
}

// Advise rewrites the error for a strategy that names a plugin by its path, or
// without its lock file. The new error shows the command that runs the plugin,
// and has the same exit code. Any other error is returned unchanged.
func Advise(io *iostreams.Streams, err error) error {
	refused, ok := errors.AsType[*strategy.SpecError](err)
	if !ok || !errors.Is(err, host.ErrNotLocked) && !errors.Is(err, strategy.ErrUnknownStrategy) {
		return err
	}
	spec := wholeSpec(io.Args, refused.Spec)
	advice := specAdvice(io, spec)
	if advice == "" {
		return err
	}
	advised := fmt.Errorf("strategy %q: %s", spec, advice)
	if _, isUsage := errors.AsType[*cmdutil.UsageError](err); isUsage {
		return &cmdutil.UsageError{Err: advised}
	}
	return advised
}

// specAdvice says how to run the plugin that a specification means, or returns
// "" if it finds no such plugin.
func specAdvice(io *iostreams.Streams, spec string) (advice string) {
	head, _, _ := strings.Cut(spec, "?")
	query := spec[len(head):]
	if strings.Contains(query, "lock=") {
		return ""
	}

	path := strings.TrimPrefix(head, specName+":")
	name := nameOf(path)
	command := func(lock string) string {
		return io.Suggest(replaceSpec(io.Args, spec, withPath(specName+":"+name+query, "lock", lock))...)
	}

	// The user may have given the executable's path instead of the plugin's
	// name.
	info, err := os.Stat(path)
	if err == nil && !info.IsDir() && strings.HasPrefix(filepath.Base(path), pluginfile.FilePrefix) {
		advice = "a plugin is selected by its name and lock file, not by its path; if you trust it, run:"
		lock := filepath.Join(filepath.Dir(path), pluginfile.DefaultLock)
		if !lists(lock, name) {
			advice += io.Suggest("plugin", "lock", path)
		}
		return advice + command(lock)
	}

	// Otherwise, a lock file other than the default one may list the name.
	if name == "" || lists(pluginfile.DefaultLock, name) {
		return ""
	}
	var nearby strings.Builder
	for _, lock := range nearbyLocks(name) {
		fmt.Fprintf(&nearby, "\n%s lists it. If you trust that file, run:%s", lock, command(lock))
	}
	if nearby.Len() == 0 {
		return ""
	}
	return fmt.Sprintf("%v in the default lock file, %s%s", host.ErrNotLocked, pluginfile.DefaultLock, nearby.String())
}

func strategyFlags(args []string) []cmdutil.Flag {
	flags, _ := cmdutil.CutFlags(args, "--strategy", "-s")
	return flags
}

// wholeSpec restores a specification that an error has shortened.
func wholeSpec(args []string, shown string) string {
	start, shortened := strings.CutSuffix(shown, "...")
	for _, f := range strategyFlags(args) {
		for spec := range strings.SplitSeq(f.Value, ",") {
			if shortened && strings.HasPrefix(spec, start) {
				return spec
			}
		}
	}
	return shown
}

// replaceSpec returns a command line with another specification. If the old one
// came from a scenario, a new flag overrides it.
func replaceSpec(args []string, spec, replacement string) []string {
	for _, f := range strategyFlags(args) {
		replaced := f.Replace(args, spec, replacement)
		if replaced != nil {
			return replaced
		}
	}
	return append(slices.Clone(args), "--strategy", replacement)
}
