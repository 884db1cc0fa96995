// Package group implements the group commands: list, check, describe, reassign
// and remove-member. Package live queries the cluster; this package formats the
// output.
package group

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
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
	cmd.AddCommand(newList(io), newCheck(io), newDescribe(io, nil), newReassign(io), newRemoveMember(io, nil))
	return cmd
}

// withClient connects to the cluster and passes the client to the work
// function. Cancelling ctx aborts the client's requests, and withClient then
// returns ctx.Err().
func withClient(
	ctx context.Context, io *iostreams.Streams, o *connect.Options, work func(*connect.Client) error,
) error {
	client, err := o.Dial(ctx, io.Err)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }() // the error is irrelevant, because no request is pending
	defer context.AfterFunc(ctx, client.Cut)()
	err = work(client)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// term returns the terminal settings for a format. Only the default table is
// limited to the terminal's width.
func term(io *iostreams.Streams, format output.Format) output.Terminal {
	p := output.Terminal{Color: io.Color}
	if format == output.Table {
		p.Width = io.Width
	}
	return p
}

// address shows a broker as kafka-consumer-groups does.
func address(addr string, id int32) string { return fmt.Sprintf("%s (%d)", addr, id) }

func dash(text string) output.Cell {
	if text == "" {
		return output.Unknown()
	}
	return output.Cell{Text: output.Clean(text)}
}
