// Package run implements the run command. It runs a program and acts as the
// sentinel of the program's consumers: if the program dies, the command sends
// LeaveGroup on their behalf.
package run

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
)

// options holds the flags and arguments.
type options struct {
	io      *iostreams.Streams
	command []string
	leave   time.Duration
	quiet   bool
}

// NewCommand returns the command.
func NewCommand(io *iostreams.Streams) *cobra.Command {
	opts := &options{io: io}
	cmd := &cobra.Command{
		Use:   "run -- COMMAND [ARG]...",
		Short: "Run a program, and send LeaveGroup for its consumers on a crash",
		Long: `Run a program and act as the sentinel for its consumers. A sentinel is a process
that sends LeaveGroup for consumers that crash, are killed or run out of memory.
Other members then take over without waiting for the session timeout.

Use this command in containers. A separate sentinel would be killed there as
soon as the container's first process exits. Consumers find the sentinel
automatically, whether they run in the program or in its child processes. They
only need to set consumer.Config.Sentinel.

The exit code is that of the program, to which this command forwards signals. It
is 128+N if signal N killed the program, 127 if the program was not found, and
126 if the program cannot be executed.

When it runs as PID 1, this command also reaps orphaned processes. The program's
output is unchanged. Whenever the sentinel removes a member from a group, it
reports the removal on standard error.`,
		Example: `  assignctl run -- true
  assignctl run -- sh -c 'exit 0'`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 || args[0] == "" {
				return cmdutil.Usage("the program to run is missing; use run -- COMMAND")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.command = args
			if opts.leave < 0 {
				return cmdutil.Usage("--leave-timeout %s: must not be negative", opts.leave)
			}
			return run(opts)
		},
	}

	flags := cmd.Flags()
	flags.SortFlags = false
	flags.SetInterspersed(false) // later flags belong to the program
	flags.DurationVar(&opts.leave, "leave-timeout", 10*time.Second,
		"how long to keep retrying LeaveGroup after the program dies")
	flags.BoolVarP(&opts.quiet, "quiet", "q", false, "do not report removed members")
	return cmd
}
