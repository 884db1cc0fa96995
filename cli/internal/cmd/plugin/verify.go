package plugin

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/doubt"
	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/internal/words"
)

// verifyOptions holds the flags and arguments.
type verifyOptions struct {
	io     *iostreams.Streams
	place  place
	paths  []string
	doubts doubt.List
}

func newVerify(io *iostreams.Streams) *cobra.Command {
	opts := &verifyOptions{io: io}
	cmd := &cobra.Command{
		Use:   "verify [PATH...]",
		Short: "Check that every locked plugin is present and unchanged",
		Long: `Check that every plugin in the lock file is present for this platform and has
the locked SHA-256. No plugin is started.

The exit code is 3 if any plugin fails the check, so a deployment script can
stop early. A lock file without plugins fails too.

To check a release on one machine, name its executables. They may be built for
any platform. The command compares only their checksums with the lock file, and
runs none. If the lock file lists an executable that you did not name, the
command reports a doubt: something that it could not check. With --strict, a
doubt makes the command fail.`,
		Example: `  assignctl plugin verify --lock plugins/assignors.lock
  assignctl plugin verify --lock assignors.lock --folder plugins
  assignctl plugin verify --lock plugins/assignors.lock plugins/assignor-pinned`,
		RunE: func(_ *cobra.Command, args []string) error {
			opts.paths = args
			if err := opts.check(); err != nil {
				return err
			}
			return runVerify(opts)
		},
	}
	cmd.Flags().SortFlags = false
	opts.place.addFlags(cmd.Flags())
	opts.doubts.AddFlag(cmd)
	return cmd
}

// check rejects arguments that name no executable, and conflicting flags.
func (o *verifyOptions) check() error {
	others := slices.DeleteFunc(slices.Clone(o.paths), isPluginPath)
	if len(others) > 0 {
		return wrongPlace("verify", "only executables named "+pluginfile.FilePrefix+"NAME", others[0])
	}
	if len(o.paths) > 0 && len(o.place.folders) > 0 {
		return cmdutil.Usage("--folder cannot be combined with executables; give one or the other")
	}
	return nil
}

func runVerify(o *verifyOptions) error {
	l, err := o.place.read()
	if err != nil {
		return fmt.Errorf("%w%s", err, lockAdvice(o.io, ""))
	}
	if len(o.paths) > 0 {
		return o.verifyBuilds(l)
	}
	return o.verifyInstalled(l)
}

// verifyInstalled checks that an application on this platform would accept each
// locked plugin.
func (o *verifyOptions) verifyInstalled(lock *pluginfile.Lock) error {
	found, err := pluginfile.Find(o.place.lock, o.place.folders)
	if err != nil {
		return err
	}

	grid := output.Grid{Columns: []output.Column{{Title: "NAME"}, {Title: "VERSION"}, {Title: "STATE", Fold: true}}}
	locked, failed := 0, 0
	for _, entry := range found {
		if entry.Locked == nil {
			continue
		}
		locked++
		text := output.Cell{Text: "ok"}
		if entry.Err != nil {
			failed++
			text = output.Cell{Text: output.Clean(entry.Err.Error()), Style: output.Bold}
		}
		grid.Row(output.Cell{Text: entry.Name}, output.Optional(entry.Locked.Version), text)
	}
	if locked == 0 {
		o.doubts.Checking()
		o.doubts.Add(`nothing was verified: no plugin is locked; add one with "plugin lock"`)
	}

	text := o.doubts.AppendHeadline(nil, o.io.Terminal())
	if locked > 0 {
		text = grid.Append(text, o.io.Terminal())
	}
	if _, err := o.io.Out.Write(text); err != nil {
		return err
	}

	if failed > 0 {
		return cmdutil.Assertion("%d of %s failed verification%s",
			failed, words.Count(locked, "plugin"), o.buildAdvice(lock))
	}
	return o.doubts.Finish(o.io)
}

// buildAdvice shows how to verify the executables in the folders, if any is
// built for another platform. Otherwise it returns "".
func (o *verifyOptions) buildAdvice(l *pluginfile.Lock) string {
	lock := cmp.Or(o.place.lock, pluginfile.DefaultLock)
	folders := o.place.folders
	if len(folders) == 0 {
		folders = []string{filepath.Dir(lock)}
	}

	args := []string{"plugin", "verify", "--lock", lock}
	foreign := false
	for _, folder := range folders {
		for _, p := range l.Plugins {
			b, err := readBuild(filepath.Join(folder, pluginfile.FilePrefix+p.Name))
			if err == nil {
				args = append(args, b.path)
				foreign = foreign || !b.runsHere()
			}
		}
	}

	if !foreign {
		return ""
	}
	return "\nTo check builds for other platforms by their checksums, name them:" + o.io.Suggest(args...)
}

// verifyBuilds compares the checksums of the named executables with the lock
// file.
func (o *verifyOptions) verifyBuilds(lock *pluginfile.Lock) error {
	grid := output.Grid{Columns: []output.Column{
		{Title: "NAME"}, {Title: "VERSION"}, {Title: "PLATFORM"}, {Title: "STATE", Fold: true},
	}}
	var builds []build
	failed := 0
	for _, path := range o.paths {
		// An unknown plugin has an empty entry, which compareSum rejects.
		locked, _ := lock.Find(nameOf(path))
		executable, err := readBuild(path)
		if err == nil {
			err = compareSum(executable, locked)
		}
		builds = append(builds, executable)

		text := output.Cell{Text: "checksum ok, not run"}
		if err != nil {
			failed++
			text = output.Cell{Text: output.Clean(err.Error()), Style: output.Bold}
		}
		grid.Row(output.Optional(nameOf(path)), output.Optional(locked.Version),
			output.Optional(executable.platform), text)
	}
	o.doubtUnnamed(lock, builds)

	text := o.doubts.AppendHeadline(nil, o.io.Terminal())
	text = grid.Append(text, o.io.Terminal())
	if _, err := o.io.Out.Write(text); err != nil {
		return err
	}

	if failed > 0 {
		return cmdutil.Assertion("%d of %s failed verification", failed, words.Count(len(builds), "executable"))
	}
	return o.doubts.Finish(o.io)
}

// compareSum returns an error unless a plugin's entry has the build's checksum.
func compareSum(b build, p pluginfile.Locked) error {
	sum, ok := p.SHA256[b.platform]
	if !ok {
		return fmt.Errorf("%s is not locked: the lock file has no sha256 of this plugin for %s", b.path, b.platform)
	}
	if sum != b.sum {
		return fmt.Errorf("the sha256 of %s is %s, but the lock file has %s", b.path, b.sum, sum)
	}
	return nil
}

// doubtUnnamed adds a doubt for each locked build that is not among the given
// ones.
func (o *verifyOptions) doubtUnnamed(l *pluginfile.Lock, builds []build) {
	for _, p := range l.Plugins {
		for _, platform := range slices.Sorted(maps.Keys(p.SHA256)) {
			matches := func(b build) bool { return nameOf(b.path) == p.Name && b.platform == platform }
			if !slices.ContainsFunc(builds, matches) {
				o.doubts.Add(fmt.Sprintf("%s for %s was not verified: name its executable too", p.Name, platform))
			}
		}
	}
}
