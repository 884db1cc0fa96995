// Package coordinator has the command coordinator: which broker coordinates a group, why that one, and what it keeps of the group. Package
// grouplog computes, packages live and stored ask a cluster; what is here decides how it looks.
package coordinator

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
)

// options is what the command line says.
type options struct {
	io         *iostreams.Streams
	connect    connect.Options
	groups     []string
	partitions counts
	records    bool
	format     output.Format
}

const long = `Show which broker coordinates a group, and why that one: the hash of the group's
name, the partition of __consumer_offsets that it leads to, the leader of that
partition, its replicas and those in sync, the coordinator that the cluster
itself names, and whether that is the leader. Nothing is changed.

Without --brokers or --profile no cluster is asked: hash and partition are
computed for --partitions, which is 50 if nobody has set
offsets.topic.num.partitions.

With a cluster its own number of partitions counts. Further numbers in
--partitions show what would become of the groups if it were changed: a group
that is looked for in another partition has lost its committed offsets from
view, as they stay where they were.

--records reads the group's partition to its end and shows what is stored: the
newest offset of each partition, and the group with its members.

It takes Describe on the group and on Topic __consumer_offsets; --records takes
Read on that topic, by which all groups can be seen. It exits with 3 if the
cluster names another broker than the leader of the group's partition.`

// NewCommand returns the command. runF is called in place of the command's work, if it is not nil.
func NewCommand(io *iostreams.Streams, runF func(context.Context, *options) error) *cobra.Command {
	o := &options{io: io}
	if runF == nil {
		runF = run
	}
	cmd := &cobra.Command{
		Use:   "coordinator GROUP...",
		Short: "Show which broker coordinates a group, why, and what it stores",
		Long:  long,
		Example: `  assignctl coordinator --group billing --group audit
  assignctl coordinator --group billing --group audit --partitions 50,100
  assignctl coordinator --group billing --brokers embedded -o json`,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, name := range args {
				if !slices.Contains(o.groups, name) {
					o.groups = append(o.groups, name)
				}
			}
			if err := o.check(); err != nil {
				return err
			}
			return runF(cmd.Context(), o)
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringArrayVarP(&o.groups, "group", "g", nil, "the `NAME` of a group; may be given several times")
	f.Var(&o.partitions, "partitions", "compute for these `NUMBERS` of partitions, separated by commas (default: the cluster's; without one, 50)")
	f.BoolVar(&o.records, "records", false, "show what is stored of the groups")
	output.AddFlag(cmd, &o.format, output.Table, output.Wide, output.JSON, output.YAML)
	connect.AddFlags(cmd, &o.connect)
	_ = cmd.RegisterFlagCompletionFunc("partitions", cobra.NoFileCompletions)
	return cmd
}

func (o *options) check() error {
	if len(o.groups) == 0 {
		return cmdutil.Usage("--group is missing: the name of a group, which need not exist")
	}
	for i, name := range o.groups {
		switch {
		case name == "":
			return cmdutil.Usage("--group: the name of a group is empty")
		case !utf8.ValidString(name):
			return cmdutil.Usage("--group %q is not UTF-8, as names of groups are", name)
		case slices.Contains(o.groups[:i], name):
			return cmdutil.Usage("--group %q is given twice", name)
		}
	}
	if o.records && !o.connect.Given() {
		return cmdutil.Usage("--records reads from a cluster: give --brokers or --profile")
	}
	return nil
}

// counts are numbers of partitions.
type counts []int32

// Set takes numbers separated by commas, as the flag does.
func (c *counts) Set(text string) error {
	for word := range strings.SplitSeq(text, ",") {
		n, err := strconv.ParseInt(strings.TrimSpace(word), 10, 32)
		if err != nil || n < 1 {
			return fmt.Errorf("%q is no number of partitions, such as 50", word)
		}
		if slices.Contains(*c, int32(n)) {
			return fmt.Errorf("%d is given twice", n)
		}
		*c = append(*c, int32(n))
	}
	return nil
}

// String makes it a flag's value.
func (c *counts) String() string { return "" }

// Type makes it a flag's value.
func (c *counts) Type() string { return "numbers" }
