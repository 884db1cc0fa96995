package group

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
)

const reassignLong = `Make the broker compute a new assignment for a KIP-848 group. A broker does not
do that by itself after its assignor has failed, or after you edit the policy.

The command joins the group, takes no partitions and leaves at once. It then
waits for the rebalance. If partitions still have no owner, it tries again,
because the broker's assignor can take half a minute to recover.

The exit code is 3 if partitions have no owner in the end. Classic groups are
refused.

Required ACLs: Describe and Read on the group, and Describe on its topics and on
the topic ` + live.ReassignTopic + `, which need not exist.`

type reassignOptions struct {
	io      *iostreams.Streams
	connect connect.Options
	group   string
	retry   time.Duration
}

func newReassign(io *iostreams.Streams) *cobra.Command {
	o := &reassignOptions{io: io}
	cmd := &cobra.Command{
		Use:     "reassign GROUP",
		Short:   "Make the broker assign a KIP-848 group again",
		Long:    reassignLong,
		Example: "  assignctl group reassign billing --brokers localhost:9092",
		Args:    cmdutil.GroupArgument,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case o.group == "":
				return cmdutil.Usage("the group name is missing; 'group list' shows the groups")
			case o.retry < 0:
				return cmdutil.Usage("--retry %s: must not be negative", o.retry)
			}
			return o.connect.Use(cmd.Context(), io.Err,
				func(c *connect.Client) error { return o.run(cmd.Context(), c) })
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVarP(&o.group, "group", "g", "", "the `NAME` of the group, as an alternative to the argument")
	flags.DurationVar(&o.retry, "retry", 40*time.Second, "try again for `DURATION` while partitions have no owner")
	connect.AddFlags(cmd, &o.connect)
	return cmd
}

func (o *reassignOptions) run(ctx context.Context, client *connect.Client) error {
	until := time.Now().Add(o.retry)
	for pause := 4 * time.Second; ; pause *= 2 {
		left := time.Until(until)
		g, err := o.reassign(ctx, client)
		if err != nil {
			return err
		}
		name, unowned := output.Clean(g.Name), g.Unconsumed()
		if len(unowned) == 0 {
			return o.printSuccess(g)
		}
		problem := fmt.Sprintf("group %s still has partitions without an owner: %s", name,
			output.Partitions("", unowned))
		if left <= 0 {
			return cmdutil.Assertion("%s; see the log of broker %d", problem, g.Coordinator.ID)
		}
		fmt.Fprintln(o.io.Err, problem+"; retrying")
		select {
		case <-time.After(min(pause, time.Until(until))):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// printSuccess reports a rebalance after which no known partition is unowned.
func (o *reassignOptions) printSuccess(g *live.Group) error {
	warnings := g.Unknowns
	if len(warnings) == 0 && !hasPartitions(g) {
		warnings = []string{"no member subscribes to a known topic"}
	}
	for _, warning := range warnings {
		fmt.Fprintf(o.io.Err, "%s: warning: %s\n", o.io.Name, output.Clean(warning))
	}
	text := "group " + output.Clean(g.Name) + " was reassigned"
	if len(warnings) == 0 {
		text += "; every partition has an owner"
	}
	_, err := fmt.Fprintln(o.io.Out, text)
	return err
}

// reassign triggers one rebalance and returns the group's state after it.
func (o *reassignOptions) reassign(ctx context.Context, client *connect.Client) (*live.Group, error) {
	g, err := live.Read(ctx, client, o.group, live.Options{Wait: time.Second, Moving: true})
	if err != nil {
		return nil, err
	}
	if err := live.Reassign(ctx, client, g); err != nil {
		return nil, err
	}
	return live.Read(ctx, client, o.group, live.Options{Wait: time.Minute})
}
