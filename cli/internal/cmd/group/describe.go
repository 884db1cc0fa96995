package group

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/membertable"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/doubt"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

type describeOptions struct {
	io      *iostreams.Streams
	connect connect.Options
	group   string

	wait        time.Duration // how long to wait for a rebalance to finish
	watch       time.Duration // the refresh interval; 0 prints once
	assertOwned bool
	full        bool
	format      output.Format
	tablePath   string

	table   *membertable.Table
	commits commitHistory
	leader  leaderCache
	doubts  doubt.List
}

const describeLong = `Describe a consumer group. Show each member's partitions and lag, and any
partitions without an owner. Compare the group's balance with the best possible
balance.

A line at the top lists partitions that have no owner although a member
subscribes to their topic. If the group has no members, the line lists every
partition, unless a client commits without joining. A member's load is its
partition count divided by its capacity. "-" marks an unknown value: no offset
is committed, or an ACL is missing. The lag of a truncated log is 0. NO MEMBER
OWNS replaces NOBODY CONSUMES if an empty group's past commits are unreadable.

If members measure their load, the command also shows each member's utilisation,
each partition's share of its member, and how many members the group needs. It
names the partitions that no member can keep up with, and caps their share.

If members use a rules file or a plugin, the command shows the version that each
had when it last joined. For such a group, and with -o wide, it also names the
leader. Coordinators do not report it, so the command reads __consumer_offsets
for up to 3 s. -o wide also adds racks, topics and labels.

Packages consumer and saramagroup send their version. So do franzbalancer, if it
is also the client's hook, and the jar, if the strategy has hooks. The jar with
a rules file, Sarama's own group and KIP-848 members send none.

During a rebalance, the command shows the members and waits for the rebalance to
finish.

The exit code is 1 if a rebalance takes longer than --wait.

If a member's metadata cannot be decoded, the member is marked "set aside". A
group leader would assign no partitions to such a member.

With --assert-owned or --strict, such a member is a doubt, and so is a
subscribed topic that cannot be described. A doubt exits with 3.

Required ACLs: Describe on the group and on its topics. To show measured load,
also Describe on the group GROUP.assignkit-load. To name the leader, also
Describe and Read on the topic __consumer_offsets.`

func newDescribe(io *iostreams.Streams, runF func(context.Context, *describeOptions) error) *cobra.Command {
	opts := &describeOptions{io: io}

	cmd := &cobra.Command{
		Use:   "describe GROUP",
		Short: "Show a group's members, assignment, lag and balance",
		Long:  describeLong,
		Example: `  assignctl group describe billing --brokers embedded
  assignctl group describe billing --brokers embedded --assert-owned
  assignctl group describe billing --brokers embedded -o json`,
		Args: func(cmd *cobra.Command, args []string) error {
			// The value of --watch is optional, so "--watch 5s" leaves 5s as an
			// argument.
			switch {
			case len(args) > 0 && len(args) < 3 && cmd.Flags().Changed("watch") && isDuration(args[len(args)-1]) &&
				(len(args) == 2 || opts.group != ""):
				return cmdutil.Usage("--watch needs an equals sign before its interval: --watch=%s", args[len(args)-1])
			case len(args) == 0 && opts.group == "":
				return cmdutil.Usage("the group name is missing; 'group list' shows the groups")
			}
			return cmdutil.GroupArgument(cmd, args)
		},
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case opts.doubts.Strict() && opts.watch > 0:
				return cmdutil.Usage("--strict cannot be used with --watch")
			case opts.assertOwned && cmd.Flags().Changed("watch"):
				return cmdutil.Usage("--watch cannot be used with --assert-owned")
			case cmd.Flags().Changed("watch") && opts.watch < minWatch:
				return cmdutil.Usage("--watch %s: the minimum is %s", opts.watch, minWatch)
			case opts.wait < 0:
				return cmdutil.Usage("--wait %s: must not be negative", opts.wait)
			}
			return runF(cmd.Context(), opts)
		},
	}

	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVarP(&opts.group, "group", "g", "", "the `NAME` of the group, as an alternative to the argument")
	flags.BoolVar(&opts.assertOwned, "assert-owned", false,
		"exit with 3 if a partition has no owner or the group has no members")
	opts.doubts.AddFlag(cmd)
	flags.DurationVar(&opts.watch, "watch", 0, "refresh every `DURATION` until interrupted")
	flags.Lookup("watch").NoOptDefVal = "2s"
	flags.DurationVar(&opts.wait, "wait", 30*time.Second, "wait at most `DURATION` for a rebalance to finish")
	flags.BoolVar(&opts.full, "full", false, "show large groups in full")
	membertable.AddFlag(cmd, &opts.tablePath)
	output.AddFlag(cmd, &opts.format, output.Table, output.Wide, output.JSON, output.YAML)
	connect.AddFlags(cmd, &opts.connect)
	for _, name := range []string{"watch", "wait"} {
		_ = cmd.RegisterFlagCompletionFunc(name, cobra.NoFileCompletions)
	}
	return cmd
}

func isDuration(text string) bool {
	_, err := time.ParseDuration(text)
	return err == nil
}

func runDescribe(ctx context.Context, o *describeOptions) error {
	file, err := membertable.Open(o.tablePath)
	if err != nil {
		return err
	}
	o.table = file.Table
	return o.connect.Use(ctx, o.io.Err, func(client *connect.Client) error {
		if o.watch > 0 {
			return o.watchGroup(ctx, client)
		}
		g, err := o.readSettled(ctx, client)
		if err != nil {
			return err
		}
		o.commits.markStandalone(ctx, client, g)
		o.findLeader(ctx, client, g)
		if o.assertOwned || o.doubts.Strict() {
			return o.showAndAssert(g)
		}
		return o.show(g)
	})
}

// showAndAssert shows a group with its doubts, and applies --assert-owned.
func (o *describeOptions) showAndAssert(g *live.Group) error {
	for _, text := range g.Unknowns {
		o.doubts.Add(output.OneLine(text))
	}
	if err := o.show(g); err != nil {
		return err
	}
	if !o.assertOwned {
		return o.doubts.Finish(o.io)
	}

	o.doubts.Checking()
	doubted := o.doubts.Finish(o.io)
	return cmp.Or(assertOwned(g), doubted)
}

// readSettled reads the group, waiting for any rebalance to end. Table output
// shows the members during the wait. JSON and YAML output must be a single
// document, so those formats show a rebalancing group only if the wait times
// out.
func (o *describeOptions) readSettled(ctx context.Context, client *connect.Client) (*live.Group, error) {
	options, shown := live.Options{Wait: cmp.Or(o.wait, -1), Moving: true, Load: true}, false
	if !o.format.Structured() {
		options.Meanwhile = func(g *live.Group) error {
			shown = true
			err := cmp.Or(o.show(g), o.io.Out.Flush())
			fmt.Fprintf(o.io.Err, "\n%s: waiting up to %s for the rebalance to end\n\n", o.io.Name, o.wait)
			return err
		}
	}
	g, err := live.Read(ctx, client, o.group, options)
	if err != nil || !g.Moving() {
		return g, err
	}
	if !shown {
		err = o.show(g)
	}
	return nil, cmp.Or(err, live.Rebalancing(g.Name, g.State, o.wait))
}

func (o *describeOptions) show(g *live.Group) error {
	text, err := o.render(g)
	if err == nil {
		_, err = o.io.Out.Write(text)
	}
	return err
}

// render formats a group in the requested output format.
func (o *describeOptions) render(g *live.Group) ([]byte, error) {
	g.Relabel(o.table.Apply)
	if warning := o.table.Unmatched(g.Strategy().Members); warning != "" && !g.Moving() {
		g.Remarks = append(g.Remarks, warning)
	}
	b, err := g.Balance()
	if err != nil {
		return nil, err
	}
	if !o.format.Structured() {
		g.Remarks = withoutDoubts(g.Remarks, &o.doubts)
		r := newReport(g, b, o)
		return r.append(o.doubts.AppendHeadline(nil, o.io.TerminalFor(o.format))), nil
	}
	described := groupDocument(g, b)
	described.Doubts = o.doubts.All()
	doc, err := output.EncodeJSON(described)
	if err == nil && o.format == output.YAML {
		return output.AppendYAML(nil, doc)
	}
	return doc, err
}

// assertOwned returns an error that lists the unowned partitions, if any.
func assertOwned(g *live.Group) error {
	free := g.Unconsumed()
	name := output.Clean(g.Name)
	switch {
	case len(g.Members) == 0 && len(free) == 0:
		return cmdutil.Assertion("group %s has no members", name)
	case len(g.Members) == 0:
		return cmdutil.Assertion("group %s has no members; partitions without an owner: %s", name,
			output.Partitions("", free))
	case len(free) > 0:
		return cmdutil.Assertion("group %s has %s without an owner: %s", name,
			words.Count(strategy.Count(free), "partition"), output.Partitions("", free))
	case len(g.Unknowns) == 0 && !hasPartitions(g):
		return cmdutil.Assertion("group %s has no partitions to check: no member subscribes to a known topic", name)
	}
	return nil
}

// hasPartitions reports whether a subscribed topic has a known partition.
func hasPartitions(g *live.Group) bool {
	return slices.ContainsFunc(g.Topics, func(t live.Topic) bool { return t.Subscribed && !t.Gone && len(t.Owner) > 0 })
}
