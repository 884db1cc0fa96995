package plugin

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/pluginfile"
	host "github.com/assignkit/assignkit/plugin"
)

// listOptions holds the flags and arguments.
type listOptions struct {
	io     *iostreams.Streams
	place  place
	format output.Format
}

func newList(io *iostreams.Streams) *cobra.Command {
	opts := &listOptions{io: io}
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List locked and installed plugins",
		Long: `List the plugins in a lock file, and any other plugins in the same directory as
that file. No plugin is started.

STATE shows whether a plugin can run on this machine:

  ok                     the executable matches the lock file
  not locked             the lock file has no entry for the plugin
  not for this platform  the plugin is locked for other platforms only
  missing                the plugin is locked, but its executable was not found
  changed                the executable's SHA-256 differs from the lock file
  unsafe                 others can modify the file, or it is not an executable

-o wide adds the details.

The exit code is 1 if --lock names a file that does not exist, or if none of the
directories given with --folder exists.`,
		Example: `  assignctl plugin list
  assignctl plugin list --lock plugins/assignors.lock -o wide`,
		Args: noPlace,
		RunE: func(*cobra.Command, []string) error { return runList(opts) },
	}
	cmd.Flags().SortFlags = false
	opts.place.addFlags(cmd.Flags())
	output.AddFlag(cmd, &opts.format, output.Table, output.Wide, output.JSON, output.YAML)
	return cmd
}

func runList(o *listOptions) error {
	if err := o.place.checkNamed(); err != nil {
		return err
	}
	found, err := pluginfile.Find(o.place.lock, o.place.folders)
	if err != nil {
		return err
	}

	if advice := lockAdvice(o.io, ""); advice != "" {
		fmt.Fprintf(o.io.Err, "%s: this list covers only the default lock file, %s%s\n",
			o.io.Name, pluginfile.DefaultLock, output.CleanText(advice))
	}

	if o.format.Structured() {
		return output.PrintValue(o.io.Out, o.format, document(found))
	}
	_, err = o.io.Out.Write(appendList(nil, found, o.format == output.Wide, o.io.TerminalFor(o.format)))
	return err
}

func appendList(dst []byte, found []pluginfile.Found, wide bool, p output.Terminal) []byte {
	if len(found) == 0 {
		return append(dst, "no plugins found: none is locked, and no file is named assignor-NAME\n"...)
	}
	g := output.Grid{Columns: []output.Column{{Title: "NAME"}, {Title: "VERSION"}, {Title: "ASSIGNOR"}, {Title: "REBALANCE"}, {Title: "PLATFORMS"}, {Title: "STATE", Fold: true}}}
	g.Legend = legend
	if wide {
		g.Columns[5].Fold = false
		g.Columns = append(g.Columns, output.Column{Title: "ENVIRONMENT"}, output.Column{Title: "PATH"}, output.Column{Title: "WHY"})
	}
	for _, f := range found {
		l := cmp.Or(f.Locked, &pluginfile.Locked{})
		row := []output.Cell{{Text: output.Clean(f.Name)}, output.Optional(l.Version), output.Optional(l.Assignor), output.Optional(l.Rebalance), output.Optional(platforms(l)), {Text: state(f), Style: styleOf(f)}}
		if wide {
			variables := ""
			if f.Locked != nil {
				variables = environment(*l)
			}
			row = append(row, output.Optional(variables), output.Optional(f.Path), output.Optional(reason(f)))
		}
		g.Row(row...)
	}
	return g.Append(dst, p)
}

func styleOf(f pluginfile.Found) (s output.Style) {
	if f.Err != nil {
		return output.Bold
	}
	return s
}

// listed is one plugin in the JSON output. The fields that come from the lock
// file are empty if the plugin is not locked.
type listed struct {
	Name         string            `json:"name"`
	State        string            `json:"state"`
	Why          string            `json:"why,omitempty"`
	Path         string            `json:"path,omitempty"`
	Locked       bool              `json:"locked"`
	Version      string            `json:"version,omitempty"`
	Protocol     int               `json:"protocol,omitempty"`
	Assignor     string            `json:"assignor,omitempty"`
	Rebalance    string            `json:"rebalance,omitempty"`
	UserData     bool              `json:"user_data"`
	OnAssignment bool              `json:"on_assignment"`
	Constraints  bool              `json:"constraints,omitempty"`
	Signals      []string          `json:"signals"`
	Environment  []string          `json:"environment"`
	SHA256       map[string]string `json:"sha256"`
}

func document(found []pluginfile.Found) map[string][]listed {
	list := make([]listed, len(found))
	for i, f := range found {
		e := listed{Name: f.Name, State: state(f), Why: reason(f), Path: f.Path, Signals: []string{}, Environment: []string{}, SHA256: map[string]string{}}
		if l := f.Locked; l != nil {
			e.Locked = true
			e.Version = l.Version
			e.Protocol = l.Protocol
			e.Assignor = l.Assignor
			e.Rebalance = l.Rebalance
			e.UserData = l.UserData
			e.OnAssignment = l.OnAssignment
			e.Constraints = l.Constraints
			e.Signals = append(e.Signals, l.Signals...)
			e.Environment = append(e.Environment, l.Environment...)
			e.SHA256 = l.SHA256
		}
		list[i] = e
	}
	return map[string][]listed{"plugins": list}
}

// legend explains the columns of the list of plugins.
var legend = output.Legend{
	"ASSIGNOR":    "assignor name that members send to the coordinator",
	"REBALANCE":   "rebalance protocol",
	"ENVIRONMENT": "environment variables passed to the plugin",
	"WHY":         "details of the state",
}

// state returns "ok", or a short label for why a plugin cannot run.
func state(f pluginfile.Found) string {
	switch {
	case f.Err == nil:
		return "ok"
	case errors.Is(f.Err, host.ErrNotLocked) && f.Locked != nil:
		return "not for this platform"
	case errors.Is(f.Err, host.ErrNotLocked):
		return "not locked"
	case errors.Is(f.Err, host.ErrNotFound):
		return "missing"
	case errors.Is(f.Err, host.ErrChanged):
		return "changed"
	case errors.Is(f.Err, host.ErrUnsafe):
		return "unsafe"
	}
	return "unreadable"
}

// reason returns why a plugin cannot run, or "" if it can.
func reason(f pluginfile.Found) string {
	if f.Err == nil {
		return ""
	}
	return f.Err.Error()
}

func platforms(p *pluginfile.Locked) string {
	return strings.Join(slices.Sorted(maps.Keys(p.SHA256)), ", ")
}
