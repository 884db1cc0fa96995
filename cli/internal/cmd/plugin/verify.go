package plugin

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/doubt"
	host "github.com/assignkit/assignkit/plugin"
)

// verifyOptions holds the flags and arguments.
type verifyOptions struct {
	io     *iostreams.Streams
	place  place
	doubts doubt.List
}

func newVerify(io *iostreams.Streams) *cobra.Command {
	opts := &verifyOptions{io: io}
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Check that every locked plugin is present and unchanged",
		Long: `Check that every plugin in the lock file is present for this platform and has
the locked SHA-256. No plugin is started. The exit code is 3 if any plugin fails
the check, so a deployment script can stop early. A lock file without plugins is
a doubt, which fails only with --strict.`,
		Example: `  assignctl plugin verify --lock plugins/assignors.lock --strict
  assignctl plugin verify --lock assignors.lock --folder plugins`,
		Args: noPlace("verify"),
		RunE: func(*cobra.Command, []string) error { return runVerify(opts) },
	}
	cmd.Flags().SortFlags = false
	opts.place.addFlags(cmd.Flags())
	opts.doubts.AddFlag(cmd)
	return cmd
}

func runVerify(o *verifyOptions) error {
	if _, err := o.place.read(); err != nil {
		return fmt.Errorf("%w%s", err, lockAdvice(o.io, ""))
	}
	found, err := host.Find(o.place.config())
	if err != nil {
		return err
	}
	g := output.Grid{Columns: []output.Column{{Title: "NAME"}, {Title: "VERSION"}, {Title: "STATE", Fold: true}}}
	locked, bad := 0, 0
	for _, f := range found {
		if f.Locked == nil {
			continue
		}
		locked++
		text := output.Cell{Text: "ok"}
		if f.Err != nil {
			bad++
			text = output.Cell{Text: output.Clean(f.Err.Error()), Style: output.Bold}
		}
		g.Row(output.Cell{Text: f.Name}, dash(f.Locked.Version), text)
	}
	if locked == 0 {
		o.doubts.Add(`nothing was verified: no plugin is locked; add one with "plugin lock"`)
	}
	text := o.doubts.AppendHeadline(nil, term(o.io, output.Table))
	if locked > 0 {
		text = g.Append(text, term(o.io, output.Table))
	}
	if _, err := o.io.Out.Write(text); err != nil {
		return err
	}
	if bad > 0 {
		return cmdutil.Assertion("%d of %s failed verification", bad, output.Count(locked, "plugin"))
	}
	return o.doubts.Finish(o.io)
}
