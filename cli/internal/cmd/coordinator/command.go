// Package coordinator implements the coordinator command, which shows a group's
// coordinator and stored records. Package [grouplog] maps a group to its
// __consumer_offsets partition. The packages cluster/live and cluster/stored
// query the cluster, and this package formats the output.
package coordinator

import (
	"fmt"
	"os"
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

// options holds the flags and arguments.
type options struct {
	io         *iostreams.Streams
	connect    connect.Options
	groups     []string
	partitions counts
	records    bool
	format     output.Format
}

const long = `Show which broker coordinates a group, and why. Nothing is changed.

The hash of the group name selects a partition of __consumer_offsets, and that
partition's leader is the coordinator. The table shows the hash, the partition
and its replicas, and whether the cluster reports the same coordinator.

Without --brokers, --profile or their variables, the command works offline. It
then takes the topic's partition count from --partitions. The default is 50, as
for the broker setting offsets.topic.num.partitions.

With a cluster, the command uses the topic's actual partition count.
--partitions then shows what would happen if that count changed. If a group then
maps to a different partition, it cannot find its committed offsets, because
they stay in the old partition.

--records reads the group's partition to the end. It shows the latest committed
offsets and the stored group metadata, including the members. A new coordinator
would load that state. Reading stops at the first open transaction. Records of
KIP-848, share and streams groups are only counted by type; 'history --last 1'
shows a KIP-848 group's members.

Required ACLs: Describe on the group and on the topic __consumer_offsets.
--records also requires Read on that topic. This ACL exposes the data of all
groups. Without Describe on the topic, pass --partitions; the leader then stays
unknown.

The exit code is 3 if the cluster reports a coordinator that is not the leader
of the group's partition.`

// NewCommand returns the command.
func NewCommand(io *iostreams.Streams) *cobra.Command { return newCommand(&options{io: io}) }

func newCommand(opts *options) *cobra.Command {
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
				if !slices.Contains(opts.groups, name) {
					opts.groups = append(opts.groups, name)
				}
			}
			if err := opts.check(); err != nil {
				return err
			}
			return run(cmd.Context(), opts)
		},
	}

	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringArrayVarP(&opts.groups, "group", "g", nil, "the `NAME` of a group; may be repeated")
	flags.Func("partitions", "assume that __consumer_offsets has this many partitions; takes "+
		"comma-separated `NUMBERS` (default: the cluster's, or 50 offline)", opts.partitions.Set)
	flags.BoolVar(&opts.records, "records", false, "show the groups' records in __consumer_offsets")
	output.AddFlag(cmd, &opts.format, output.Table, output.Wide, output.JSON, output.YAML)
	connect.AddFlags(cmd, &opts.connect)
	_ = cmd.RegisterFlagCompletionFunc("partitions", cobra.NoFileCompletions)
	return cmd
}

func (o *options) check() error {
	if len(o.groups) == 0 {
		return cmdutil.Usage("--group is missing; give a group name (the group need not exist)")
	}
	for i, name := range o.groups {
		switch {
		case name == "":
			return cmdutil.Usage("--group: the group name is empty")
		case !utf8.ValidString(name):
			return cmdutil.Usage("--group %q is not valid UTF-8", name)
		case slices.Contains(o.groups[:i], name):
			return cmdutil.Usage("--group %q is given twice", name)
		}
	}
	if o.records && o.offline() {
		return cmdutil.Usage("--records requires a cluster; give --brokers or --profile")
	}
	return nil
}

// offline reports whether no cluster is given, either by a flag or by an
// environment variable.
func (o *options) offline() bool {
	return !o.connect.Given() && os.Getenv("ASSIGNKIT_BROKERS")+os.Getenv("ASSIGNKIT_PROFILE") == ""
}

// counts is a flag value that holds a list of partition counts.
type counts []int32

// Set parses comma-separated numbers.
func (c *counts) Set(text string) error {
	for word := range strings.SplitSeq(text, ",") {
		n, err := strconv.ParseInt(strings.TrimSpace(word), 10, 32)
		if err != nil || n < 1 {
			return fmt.Errorf("invalid partition count %q; use a positive number such as 50", word)
		}
		if slices.Contains(*c, int32(n)) {
			return fmt.Errorf("%d is given twice", n)
		}
		*c = append(*c, int32(n))
	}
	return nil
}
