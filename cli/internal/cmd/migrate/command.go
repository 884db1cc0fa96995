// Package migrate implements the migrate command, which shows a group's
// assignor at each step of a rolling deploy. It sends JoinGroup requests to a
// simulated coordinator, which selects the assignor as a broker does.
package migrate

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/source"
)

// options holds the flags and arguments.
type options struct {
	io      *iostreams.Streams
	from    string
	to      []string
	members int
	static  bool
	format  output.Format
}

// maxMembers limits the group size, because each simulated restart can make
// every member rejoin.
const maxMembers = 200

const long = `Preview a rolling deploy that changes a group's list of strategies. Members
restart one at a time with the new list.

Each step shows which strategy the coordinator chooses, first while the member
is down and then after the member has rejoined.

Each step also counts the cooperative members, which keep their partitions
during a rebalance. A member is cooperative if every strategy in its list is
cooperative.

The coordinator considers only the strategies that all members support. Each
member votes for the first such strategy in its own list. A member that shares
no strategy with the others is rejected with INCONSISTENT_GROUP_PROTOCOL.

The exit code is 3 if a member is rejected. The command then suggests a safe
sequence of deploys.

Repeat --to for consecutive deploys. Name strategies as in simulate. To name
another client's assignor, use cooperative-sticky or a Kafka class name such as
RangeAssignor. You can also give the assignor's name and its rebalance protocol,
as in mine=eager or mine=cooperative.`

// NewCommand returns the command.
func NewCommand(io *iostreams.Streams) *cobra.Command {
	o := &options{io: io}
	cmd := &cobra.Command{
		Use:   "migrate",
		Short: "Preview a change of strategy over a rolling deploy",
		Long:  long,
		Example: `  assignctl migrate --from range-even --to cooperative-sticky,range-even \
    --to cooperative-sticky
  assignctl migrate --from sticky,range-even --to range-even \
    --members 5 --static
  assignctl migrate --from range-even,cooperative-sticky \
    --to cooperative-sticky -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return run(cmd.Context(), o) },
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&o.from, "from", "", "the members' current `STRATEGIES`, comma-separated, preferred first")
	f.StringArrayVar(&o.to, "to", nil, "the members' `STRATEGIES` after the deploy; repeat for consecutive deploys")
	f.IntVar(&o.members, "members", 3, "the `NUMBER` of members")
	f.BoolVar(&o.static, "static", false, "use static members, which do not leave the group when they restart")
	output.AddFlag(cmd, &o.format, output.Table, output.Wide, output.JSON, output.YAML)
	for _, name := range []string{"from", "to", "members"} {
		_ = cmd.RegisterFlagCompletionFunc(name, cobra.NoFileCompletions)
	}
	return cmd
}

// run previews the deploys. It prints the steps even if one of them fails.
func run(ctx context.Context, o *options) error {
	switch {
	case o.from == "":
		return cmdutil.Usage("--from is missing; give the members' current strategies, such as --from range-even")
	case len(o.to) == 0:
		return cmdutil.Usage("--to is missing; give the members' new strategies, " +
			"such as --to cooperative-sticky,range-even")
	case o.members < 1 || o.members > maxMembers:
		return cmdutil.Usage("--members %d: must be between 1 and %d", o.members, maxMembers)
	}

	// The first list is the members' current one. Each further list is a
	// deploy.
	var lists [][]strategyName
	for i, text := range append([]string{o.from}, o.to...) {
		flag := "--to"
		if i == 0 {
			flag = "--from"
		}
		items, err := source.List(text)
		if err != nil {
			return cmdutil.Usage("%s: %w", flag, err)
		}
		list, err := parse(items)
		if err != nil {
			return cmdutil.Usage("%s %s: %w", flag, text, err)
		}
		lists = append(lists, list)
	}

	result, err := preview(ctx, lists, o.members, o.static)
	if err != nil {
		return err
	}
	if err := o.print(result); err != nil {
		return err
	}
	return result.failure()
}
