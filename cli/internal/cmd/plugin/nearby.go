package plugin

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/internal/pluginfile"
)

// nearbyLocks returns the lock files in the working directory's folders, where
// "plugin lock DIR/assignor-NAME" writes them. Given a name, it returns those
// that list the plugin. They are for messages only: a plugin runs from such a
// file only if the user names it.
func nearbyLocks(name string) []string {
	paths, _ := filepath.Glob(filepath.Join("*", pluginfile.DefaultLock)) // the pattern is valid
	return slices.DeleteFunc(paths, func(path string) bool { return name != "" && !lists(path, name) })
}

// lists reports whether a lock file has an entry for a plugin.
func lists(path, name string) bool {
	l, err := pluginfile.ReadLock(path)
	if err != nil {
		return false
	}
	_, found := l.Find(name)
	return found
}

// lockAdvice shows the present command with each of the [nearbyLocks]. It
// returns "" if the user has named a lock file.
func lockAdvice(io *iostreams.Streams, name string) string {
	named, args := cmdutil.CutFlags(io.Args, "--lock")
	if named != nil {
		return ""
	}
	var advice strings.Builder
	for _, path := range nearbyLocks(name) {
		fmt.Fprintf(&advice, "\nThere is a lock file at %s. To use it, run:%s",
			path, io.Suggest(append(args, "--lock", path)...))
	}
	return advice.String()
}
