// Package migrate has the command migrate: what a group's assignor is at each step of a rolling deploy that changes it. The votes are those of package
// coordinator's machine, which is asked by requests as a broker is.
package migrate

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/source"
)

// options is what the command line says.
type options struct {
	io      *iostreams.Streams
	from    string
	to      []string
	members int
	static  bool
	format  output.Format
}

// maxMembers bounds a group, as each restart asks every member.
const maxMembers = 200

const long = `Preview a change of strategy over a rolling deploy: members are restarted one by
one, each with the new list of strategies in place of the old one. At each step
it is shown which strategy the group's coordinator chooses, while the member is
away and when it is back, and how many members are cooperative: those that keep
their partitions through a rebalance, as all strategies in their lists are.

Of the strategies that all members have, each member votes for the first in its
list. A member that has none in common with all others is refused, with
INCONSISTENT_GROUP_PROTOCOL. Then this deploy cannot be done: what to do instead
is said, and the exit code is 3.

Several --to are deploys one after the other. Strategies are written as for
simulate. Other clients' are cooperative-sticky, or a class of Kafka's such as
RangeAssignor, or a name on the wire with how it rebalances, as in mine=eager
and mine=cooperative.`

// NewCommand returns the command.
func NewCommand(io *iostreams.Streams) *cobra.Command {
	o := &options{io: io}
	cmd := &cobra.Command{
		Use:   "migrate",
		Short: "Preview a change of strategy over a rolling deploy",
		Long:  long,
		Example: `  assignctl migrate --from range --to cooperative-sticky,range \
    --to cooperative-sticky
  assignctl migrate --from sticky,range --to range-even --members 5 --static
  assignctl migrate --from range,cooperative-sticky --to cooperative-sticky \
    -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return run(cmd.Context(), o) },
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&o.from, "from", "", "the `STRATEGIES` that members have, most wanted first, separated by commas")
	f.StringArrayVar(&o.to, "to", nil, "the `STRATEGIES` that they are restarted with; several times for several deploys")
	f.IntVar(&o.members, "members", 3, "the `NUMBER` of members")
	f.BoolVar(&o.static, "static", false, "members have instance ids: they do not leave the group when they restart")
	output.AddFlag(cmd, &o.format, output.Table, output.Wide, output.JSON, output.YAML)
	for _, name := range []string{"from", "to", "members"} {
		_ = cmd.RegisterFlagCompletionFunc(name, cobra.NoFileCompletions)
	}
	return cmd
}

func run(ctx context.Context, o *options) error {
	switch {
	case o.from == "":
		return cmdutil.Usage("--from is missing: the strategies that members have now, such as --from range")
	case len(o.to) == 0:
		return cmdutil.Usage("--to is missing: the strategies that members are to have, such as --to " +
			"cooperative-sticky,range")
	case o.members < 1 || o.members > maxMembers:
		return cmdutil.Usage("--members %d: there are 1 to %d", o.members, maxMembers)
	}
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
	m, err := preview(ctx, lists, o.members, o.static)
	if err != nil {
		return err
	}
	if err := o.print(m); err != nil {
		return err
	}
	return m.failure()
}
