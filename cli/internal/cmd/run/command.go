// Package run has the command that runs a program and is the sentinel of the consumers in it.
package run

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
)

// options is what the command line says.
type options struct {
	io      *iostreams.Streams
	command []string
	leave   time.Duration
	quiet   bool
}

// NewCommand returns the command.
func NewCommand(io *iostreams.Streams) *cobra.Command {
	o := &options{io: io}
	cmd := &cobra.Command{
		Use:   "run -- COMMAND [ARG]...",
		Short: "Run a program, and leave its consumer groups when it dies",
		Long: `Run a program, and be the sentinel of the consumers in it: when it dies without
having said goodbye, killed, crashed or out of memory, its members leave their
groups at once, and others take over without waiting for the session timeout.

It is for containers, whose first process a sentinel does not outlive otherwise.
Consumers in the program, and in programs that it starts, find the sentinel by
themselves: they need Config.Sentinel of package consumer, and nothing else.

Signals are passed on, and the exit code is the program's: 128 and the number of
the signal that has killed it, 127 if there is no such program, 126 if it cannot
be executed. As process 1 it also collects orphans that have ended, as an init
does. What the program prints is its own; a line on standard error tells of
members that were taken out of their groups.`,
		Example: `  assignctl run -- true
  assignctl run -- sh -c 'exit 0'`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 || args[0] == "" {
				return cmdutil.Usage("the program to run is missing: run -- COMMAND")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			o.command = args
			if o.leave < 0 {
				return cmdutil.Usage("--leave-timeout %s: is negative", o.leave)
			}
			return run(o)
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.SetInterspersed(false) // what is behind the command is the command's
	f.DurationVar(&o.leave, "leave-timeout", 10*time.Second, "how long to try to leave groups, when the program has died")
	f.BoolVarP(&o.quiet, "quiet", "q", false, "do not tell of members that were taken out")
	return cmd
}
