// Package group implements the group commands: list, check, describe, reassign
// and remove-member. Package live queries the cluster; this package formats the
// output.
package group

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
)

// NewCommand returns the group command and its subcommands.
func NewCommand(io *iostreams.Streams) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "group",
		Short: "Inspect a cluster's consumer groups, or remove members",
		Long:  "Inspect consumer groups. Only reassign and remove-member change them.",
		Example: `  assignctl group list --brokers embedded
  assignctl group check --brokers embedded
  assignctl group describe billing --brokers embedded`,
		Args: cmdutil.UnknownCommand,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },

		SuggestionsMinimumDistance: 2,
	}
	cmd.AddCommand(newList(io), newCheck(io), newDescribe(io, runDescribe), newReassign(io), newRemoveMember(io))
	return cmd
}

// address shows a broker as kafka-consumer-groups does.
func address(addr string, id int32) string { return fmt.Sprintf("%s (%d)", addr, id) }
