package plugin

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/internal/words"
	host "github.com/assignkit/assignkit/plugin"
)

// lockOptions holds the flags and arguments.
type lockOptions struct {
	io      *iostreams.Streams
	paths   []string
	lock    string
	env     []string
	version string
	remove  []string
	dryRun  bool

	startTimeout, timeout time.Duration
}

// newLock returns the lock command. If runF is not nil, it replaces the action.
func newLock(io *iostreams.Streams, runF func(context.Context, *lockOptions) error) *cobra.Command {
	opts := &lockOptions{io: io}

	cmd := &cobra.Command{
		Use:   "lock PATH...",
		Short: "Allow executables to run as plugins, by pinning their SHA-256",
		Long: `Allow executables to run as plugins. The command starts each executable, reads
its description and tests it on a few groups. The command then adds the plugin
to the lock file.

The command prints each entry, including the environment variables that the
plugin will receive. If any executable fails, nothing is locked. Commit the lock
file to version control.

The default lock file is assignors.lock, in the same directory as the
executables. --lock selects another file. By default, an application looks for
the executables in the lock file's directory.

The command cannot start an executable that was built for another platform. It
only adds that executable's SHA-256 to the plugin's existing lock entry, which
it finds by name. To create the entry, lock the executable for this platform
first, or in the same command. --version checks that the entry has the version
you expect. The command refuses an executable that the lock file already lists
under another version of the plugin. It also refuses two executables of one
plugin for the same platform, and any executable for Windows.

A plugin sees only the environment variables named with --env. A Python script
needs --env PATH to find its interpreter and packages. Locking a plugin again
keeps its variables. To drop them, add --remove with the plugin's name, which
removes the old entry before the plugin is locked again.`,
		Example: `  assignctl plugin lock plugins/assignor-pinned
  assignctl plugin lock --lock plugins/assignors.lock --version 1.2.0 \
    plugins/assignor-pinned build/darwin-arm64/assignor-pinned
  assignctl plugin lock --lock plugins/assignors.lock --remove pinned`,
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.paths = args
			if err := opts.check(); err != nil {
				return err
			}
			return runF(cmd.Context(), opts)
		},
	}

	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&opts.lock, "lock", "", "the lock `FILE` (default: assignors.lock next to the executables)")
	flags.StringArrayVar(&opts.env, "env", nil, "pass the environment variable `NAME` to the plugins; may be repeated")
	flags.StringVar(&opts.version, "version", "", "fail unless the plugin has this `VERSION`")
	flags.StringArrayVar(&opts.remove, "remove", nil, "remove the plugin `NAME` from the lock file; may be repeated")
	addTimeouts(flags, &opts.startTimeout, &opts.timeout)
	flags.BoolVar(&opts.dryRun, "dry-run", false, "print the changes without writing the lock file")
	return cmd
}

// check rejects conflicting flags, and chooses the lock file.
func (o *lockOptions) check() error {
	if err := checkTimeouts(o.startTimeout, o.timeout); err != nil {
		return err
	}
	if len(o.paths) == 0 && len(o.remove) == 0 {
		return cmdutil.Usage("no plugin given; name the executables to lock")
	}
	for _, path := range o.paths {
		if !isPluginPath(path) {
			return cmdutil.Usage("%s: a plugin executable must be named %sNAME", path, pluginfile.FilePrefix)
		}
	}
	if o.lock != "" {
		return nil
	}
	o.lock = pluginfile.DefaultLock
	for i, path := range o.paths {
		beside := filepath.Join(filepath.Dir(path), pluginfile.DefaultLock)
		if i > 0 && beside != o.lock {
			return cmdutil.Usage("the executables are in different directories; choose the lock file with --lock")
		}
		o.lock = beside
	}
	return nil
}

func runLock(ctx context.Context, o *lockOptions) error {
	linger(o.io)
	l, err := pluginfile.ReadLock(o.lock)
	if errors.Is(err, fs.ErrNotExist) {
		l, err = &pluginfile.Lock{}, nil
	}
	if err != nil {
		return err
	}
	before := clone(l)
	builds, err := o.change(ctx, l, before)
	if err != nil {
		return err
	}
	text := appendChanges(nil, before, l, o.touched())
	text = appendNotRun(text, l, builds)
	switch {
	case o.dryRun:
		text = fmt.Appendf(text, "%s was not written (--dry-run)\n", o.lock)
	case reflect.DeepEqual(before.Plugins, l.Plugins):
		text = fmt.Appendf(text, "%s is unchanged\n", o.lock)
	default:
		if err := l.Write(o.lock); err != nil {
			return fmt.Errorf("cannot write %s: %w", o.lock, err)
		}
		text = fmt.Appendf(text, "wrote %s: %s\n", o.lock, words.Count(len(l.Plugins), "plugin"))
		text = o.appendSpecs(text, builds)
	}
	_, err = o.io.Out.Write(text)
	return err
}

// appendNotRun names the builds whose description could not be checked.
func appendNotRun(dst []byte, l *pluginfile.Lock, builds []build) []byte {
	for _, b := range builds {
		if !b.runsHere() {
			p, _ := l.Find(nameOf(b.path))
			dst = fmt.Appendf(dst, "%s was not run: it is built for %s, and is taken to be version %s\n",
				output.Clean(b.path), b.platform, p.Version)
		}
	}
	return dst
}

// appendSpecs appends the strategy specification that selects each plugin.
func (o *lockOptions) appendSpecs(dst []byte, builds []build) []byte {
	for _, b := range builds {
		spec := specName + ":" + nameOf(b.path)
		if filepath.Clean(o.lock) != pluginfile.DefaultLock {
			spec = withPath(spec, "lock", o.lock)
		}
		if dir := filepath.Dir(b.path); dir != filepath.Dir(o.lock) {
			spec = withPath(spec, "folder", dir)
		}
		if b.runsHere() {
			dst = fmt.Appendf(dst, "to use %s, select the strategy %s\n", nameOf(b.path), spec)
		}
	}
	return dst
}

// touched returns the sorted names of the plugins being locked or removed.
func (o *lockOptions) touched() []string {
	names := slices.Clone(o.remove)
	for _, path := range o.paths {
		names = append(names, nameOf(path))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// change applies the requested edits to lock, of which before is a copy. It
// returns the builds that it has locked.
func (o *lockOptions) change(ctx context.Context, lock, before *pluginfile.Lock) ([]build, error) {
	// Removals come first, so that one command can lock a plugin afresh.
	for _, name := range o.remove {
		if _, ok := lock.Find(name); !ok {
			return nil, fmt.Errorf("%s has no plugin %q%s", o.lock, name, lockAdvice(o.io, name))
		}
		lock.Plugins = slices.DeleteFunc(lock.Plugins, func(p pluginfile.Locked) bool { return p.Name == name })
	}

	builds, err := readBuilds(o.paths)
	if err != nil {
		return nil, err
	}

	for i, current := range builds {
		if current.runsHere() {
			err = o.addLocal(ctx, lock, current)
		} else {
			err = o.addForeign(lock, before, current)
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err != nil {
			return nil, fmt.Errorf("cannot lock %s: %w", current.path, err)
		}

		// Locking a build may have displaced the checksum of an earlier one.
		for _, earlier := range builds[:i] {
			if !earlier.isListed(lock) {
				return nil, fmt.Errorf("cannot lock %s: %s would replace it for %s; name only one of them",
					earlier.path, current.path, earlier.platform)
			}
		}
	}
	return builds, nil
}

// addLocal runs a build, and locks it as it describes itself.
func (o *lockOptions) addLocal(ctx context.Context, l *pluginfile.Lock, b build) error {
	cfg := host.Config{Logger: logger(), StartTimeout: o.startTimeout, CallTimeout: o.timeout}
	env := o.environment(l, b.path)
	p, err := host.Describe(ctx, cfg, b.path, env...)
	if err != nil {
		return hint(err, b.path, env)
	}
	if o.version != "" && p.Version != o.version {
		return fmt.Errorf("its version is %s, not %s", p.Version, o.version)
	}

	l.Add(pluginfile.Locked(p))
	return nil
}

// environment returns the variables that a plugin is locked with already, and those
// of --env.
func (o *lockOptions) environment(l *pluginfile.Lock, path string) []string {
	locked, _ := l.Find(nameOf(path))
	env := slices.Clone(locked.Environment)
	for _, name := range o.env {
		if !slices.Contains(locked.Environment, name) {
			env = append(env, name)
		}
	}
	return env
}

// addForeign adds the checksum of a build that cannot run here to its entry.
func (o *lockOptions) addForeign(l, before *pluginfile.Lock, b build) error {
	name := nameOf(b.path)
	p, ok := l.Find(name)
	was, _ := before.Find(name)
	switch {
	case strings.HasPrefix(b.platform, "windows/"):
		return fmt.Errorf("it is built for %s, and plugins do not run on Windows", b.platform)
	case !ok:
		return fmt.Errorf("it is built for %s and cannot run here, and %s has no plugin %q yet; lock the executable "+
			"for %s first, or run this command on its own platform",
			b.platform, o.lock, name, pluginfile.Platform())
	case o.version != "" && p.Version != o.version:
		return fmt.Errorf("it is built for %s and cannot run here, and %s has version %s of %q, not %s", b.platform,
			o.lock, p.Version, name, o.version)
	case b.isListed(before) && isOtherRelease(was, p):
		return fmt.Errorf("%s lists this executable as %s, but the plugin is now %s; build it again for %s\n"+
			"if that entry is wrong, remove it first:%s", o.lock, description(was), description(p), b.platform,
			o.io.Suggest("plugin", "lock", "--lock", o.lock, "--remove", name))
	}

	p.SHA256 = map[string]string{b.platform: b.sum}
	l.Add(p) // Add keeps the plugin's checksums for other platforms
	return nil
}

// isOtherRelease reports whether an application would refuse the builds of one
// entry under the other. An executable that is unchanged, but describes itself
// differently, takes its description from outside, and so do the other builds.
func isOtherRelease(was, is pluginfile.Locked) bool {
	for _, platform := range []string{pluginfile.Platform(), pluginfile.AnyPlatform} {
		if sum, ok := is.SHA256[platform]; ok && sum == was.SHA256[platform] {
			return false
		}
	}
	return description(was) != description(is)
}

// description returns what an application compares with a plugin's own
// description.
func description(p pluginfile.Locked) string {
	p.Constraints = false
	return output.Clean(fmt.Sprintf("version %s (%s)", p.Version, kind(p)))
}

// nameOf returns the plugin name for an executable's path.
func nameOf(path string) string {
	return strings.TrimSuffix(strings.TrimPrefix(filepath.Base(path), pluginfile.FilePrefix), ".exe")
}

// hint extends err with the flag that is most likely to fix it: a longer
// timeout, or --env PATH for a script that does not start.
func hint(err error, path string, env []string) error {
	switch {
	case startTimedOut(err):
		return fmt.Errorf("%w\nif the plugin needs more time to start, raise --start-timeout", err)
	case errors.Is(err, host.ErrUnresponsive):
		return fmt.Errorf("%w\nif the plugin needs more time, raise --timeout", err)
	}
	if !errors.Is(err, host.ErrStart) || slices.Contains(env, "PATH") {
		return err
	}
	if platform, _, sumErr := pluginfile.Sum(path); sumErr != nil || platform != pluginfile.AnyPlatform {
		return err
	}
	return fmt.Errorf("%w\nthe plugin is a script and runs without PATH; add --env PATH so that it finds your "+
		"interpreter and packages", err)
}

func noLock(path string) error {
	return fmt.Errorf("lock file %s does not exist; give its path with --lock, or create it with \"plugin lock\"", path)
}
