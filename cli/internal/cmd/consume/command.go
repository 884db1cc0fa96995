// Package consume implements the consume command. It joins a group with any
// strategy, or reads specific partitions, and prints records and events.
package consume

import (
	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
)

// NewCommand returns the command.
func NewCommand(io *iostreams.Streams) *cobra.Command {
	o := &options{io: io}
	cmd := &cobra.Command{
		Use:     "consume [GROUP]",
		Short:   "Consume as a group member, or read specific partitions",
		Long:    longHelp,
		Example: examples,
		Args:    cmdutil.GroupArgument,
		RunE:    func(cmd *cobra.Command, _ []string) error { return o.execute(cmd) },
	}
	o.addFlags(cmd)
	return cmd
}

// execute checks the flags, and then joins the group or reads the partitions.
func (o *options) execute(cmd *cobra.Command) error {
	if err := o.checkReplay(cmd.Flags().Changed); err != nil {
		return err
	}
	if err := o.checkProtocol(cmd.Flags().Changed); err != nil {
		return err
	}
	// The consumer would take these zeros for its defaults.
	for _, name := range []string{"capacity", "session-timeout", "heartbeat", "hand-over-after", "prepare-timeout"} {
		if flag := cmd.Flags().Lookup(name); flag.Changed && flag.Value.String() == flag.DefValue {
			return cmdutil.Usage("--%s %s: must be positive; leave the flag out for the default", name, flag.Value)
		}
	}
	o.closeTimeoutGiven = cmd.Flags().Changed("close-timeout")
	o.commitGiven = cmd.Flags().Changed("commit")
	if err := o.check(); err != nil {
		return err
	}
	if len(o.chosen) > 0 {
		return runReplay(cmd.Context(), o)
	}
	return run(cmd.Context(), o)
}
