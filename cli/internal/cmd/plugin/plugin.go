// Package plugin implements the plugin commands: init, lock, verify, list and
// test. It also registers plugins for use in strategy specifications. The
// plugins themselves are run by the public package plugin, which is imported
// here under the name host.
package plugin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/internal/pluginfile"
	host "github.com/assignkit/assignkit/plugin"
)

// NewCommand returns the parent of the plugin commands.
func NewCommand(io *iostreams.Streams) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "plugin",
		Short: "Create, lock and test assignor plugins",
		Long: `Create, lock and test plugins. A plugin is an assignor in a separate executable.
A plugin runs with all of the user's permissions. Lock only plugins you trust.

A plugin called NAME has the executable assignor-NAME. The executable runs only
if its SHA-256 is listed in the lock file, assignors.lock. To use the plugin as
a strategy, give this specification:

  plugin:NAME[?lock=FILE&folder=DIR&fallback=SPEC&timeout=MILLISECONDS]`,
		Example: `  assignctl plugin init pinned --replace ../assignkit
  (cd assignor-pinned && go mod tidy && go build -o ../plugins/)
  assignctl plugin lock plugins/assignor-pinned
  assignctl plugin list --lock plugins/assignors.lock`,
		Args: cmdutil.UnknownCommand,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },

		SuggestionsMinimumDistance: 2,
	}
	cmd.AddCommand(newInit(io), newLock(io, runLock), newVerify(io), newList(io), newTest(io))
	return cmd
}

// place holds the flags that locate plugins and their lock file.
type place struct {
	lock    string // "" if not given
	folders []string
}

func (p *place) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&p.lock, "lock", "", "the lock `FILE` (default assignors.lock)")
	flags.StringArrayVar(&p.folders, "folder", nil,
		"look for executables in `DIR`; may be repeated (default: the lock file's directory)")
}

// noPlace rejects positional arguments, and points to the flags to use instead.
func noPlace(_ *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	return wrongPlace("list", "no argument", args[0])
}

// wrongPlace returns the error for an argument that may be meant as the place of
// the plugins. takes says what the command accepts.
func wrongPlace(command, takes, arg string) error {
	lock := arg
	if info, err := os.Stat(lock); err != nil {
		lock = "FILE"
	} else if info.IsDir() {
		lock = filepath.Join(lock, pluginfile.DefaultLock)
	}
	return cmdutil.Usage("%s takes %s; name the lock file instead: assignctl plugin %s --lock %s (add "+
		"--folder DIR if the executables are elsewhere)",
		command, takes, command, lock)
}

// config returns the configuration with which these commands run plugins.
func (p *place) config() host.Config {
	return host.Config{Lock: p.lock, Folders: p.folders, Logger: logger()}
}

// checkNamed fails if the flags name places that do not exist. The default lock
// file may be missing, and so may some of several folders.
func (p *place) checkNamed() error {
	exists := func(path string) bool {
		_, err := os.Stat(path)
		return !errors.Is(err, fs.ErrNotExist)
	}

	if p.lock != "" && !exists(p.lock) {
		return noLock(p.lock)
	}
	if len(p.folders) > 0 && !slices.ContainsFunc(p.folders, exists) {
		return fmt.Errorf("folder %s does not exist; give --folder the directory of the executables", p.folders[0])
	}
	return nil
}

// read reads the lock file. A missing file is an error.
func (p *place) read() (*pluginfile.Lock, error) {
	path := cmp.Or(p.lock, pluginfile.DefaultLock)
	l, err := pluginfile.ReadLock(path)
	if os.IsNotExist(err) {
		return nil, noLock(path)
	}
	return l, err
}

// lockedNames returns the plugin names in the lock file, for shell completion.
func (p *place) lockedNames() []string {
	l, err := p.read()
	if err != nil {
		return nil
	}
	names := make([]string, len(l.Plugins))
	for i := range l.Plugins {
		names[i] = l.Plugins[i].Name + "\t" + strings.TrimSpace(l.Plugins[i].Version)
	}
	return names
}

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

// addTimeouts adds the flags of the commands that start a plugin.
func addTimeouts(flags *pflag.FlagSet, start, call *time.Duration) {
	flags.DurationVar(call, "timeout", 5*time.Second, "time limit for each call to the plugin")
	flags.DurationVar(start, "start-timeout", 5*time.Second, "time limit for starting the plugin")
}

func checkTimeouts(start, call time.Duration) error {
	switch {
	case call <= 0:
		return cmdutil.Usage("--timeout %v: must be positive", call)
	case start <= 0:
		return cmdutil.Usage("--start-timeout %v: must be positive", start)
	}
	return nil
}

func startTimedOut(err error) bool {
	return errors.Is(err, host.ErrStart) && errors.Is(err, context.DeadlineExceeded)
}
