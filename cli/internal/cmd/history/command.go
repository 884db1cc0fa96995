// Package history implements the history command, which shows a group's past
// generations. The packages cluster/live and cluster/stored query the cluster,
// and cli/internal/history builds the history. This package formats the output.
package history

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/input"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
)

// options holds the flags and arguments.
type options struct {
	io         *iostreams.Streams
	connect    connect.Options
	group      string
	logs       []string
	zone       zone
	traces     []string
	partitions int32
	since      since
	last       int
	save, html string
	anonymise  bool
	format     output.Format
	now        func() time.Time
}

const long = `Show a group's past rebalances, one row per generation. Each row shows the time,
the cause, membership changes, the assignor, the partitions that moved and the
balance. Nothing in the cluster is changed.

The command warns of these conditions:

  flapping   A member returned 3 times within an hour. Members are matched by
             instance ID, or else by client ID and host. If N members share
             those, the threshold is 3 x N. With only a log, N is the group's
             size.
  storm      The group had 10 generations within 5 minutes. A fast rolling
             deploy can cause this.
  idle       A member has no partitions in the last generation, is not draining,
             and has no role in a deploy.
  avoidable  A generation has excess moves.

A member has "left" if it sent LeaveGroup, unless it is static and left
temporarily. It is "lost" if its session or the rebalance timeout expired.
Brokers before Kafka 2.7 do not log whom the rebalance timeout evicts.

A row also lists members whose policy version has changed. The cause "the leader
has another policy version" is inferred if nothing else explains the rebalance.
An earlier edit that caused no rebalance can thus get the blame.

With --brokers or --profile, the command reads the group's records in
__consumer_offsets. This works for any client and for both group protocols. The
history goes back as far as log compaction allows.

Those records have no partition counts, so the command infers them from
assignments. If a subscribed topic is deleted or recreated smaller, its missing
partitions count once under EXCESS, and then under WITHHELD. Traces have the
true counts.

Broker logs (--broker-log) show why each rebalance started and how members left.
Traces (--trace) show each rebalance as the members saw it. Logs and traces also
work without a cluster, so $ASSIGNKIT_BROKERS and $ASSIGNKIT_PROFILE apply only
if you give no file. A file may have up to 4 GiB after decompression. The
command keeps about 100 MiB of generations, and says if it drops older ones.

A broker log is a server.log of Kafka 0.10 to 4.4; client logs are rejected. Any
layout works whose messages have a date and a time: Log4j patterns, kubectl
logs, journalctl, JSON and CSV. Ambiguous dates, such as 03/02/2026, are
ignored. A log is refused if it has over a million lines about the group, or no
log line in its first 16 MiB.

--save writes the history as a trace for 'assignctl replay'. --anonymise
replaces the names in that trace.

Required ACLs: Describe and Read on the topic __consumer_offsets. These ACLs
expose the data of all groups. If the group uses the consumer protocol
(KIP-848), the command also needs Describe on the group's topics to look up
their names.`

// NewCommand returns the command.
func NewCommand(io *iostreams.Streams) *cobra.Command {
	return newCommand(&options{io: io, now: time.Now})
}

func newCommand(opts *options) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "history [GROUP]",
		Short: "Show a group's past rebalances and their causes",
		Long:  long,
		Example: `  assignctl history nightly --brokers embedded
  assignctl history --group nightly --brokers embedded --last 5 -o wide
  assignctl history --group nightly --brokers embedded \
    --save nightly.jsonl --anonymise`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				if opts.group != "" && opts.group != args[0] {
					return cmdutil.Usage("conflicting group names: %q and --group %q; give only one",
						args[0], opts.group)
				}
				opts.group = args[0]
			}
			if err := opts.check(cmd.Flags().Changed); err != nil {
				return err
			}
			return run(cmd.Context(), opts)
		},
	}

	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVarP(&opts.group, "group", "g", "", "the `NAME` of the group, as an alternative to the argument")
	flags.StringArrayVar(&opts.logs, "broker-log", nil,
		"read a broker log from `FILE` (- for standard input); may be repeated")
	flags.Func("log-zone",
		"the time `ZONE` to assume if a log timestamp has no zone, such as UTC, Local or Europe/Berlin (default UTC)",
		opts.zone.Set)
	flags.StringArrayVar(&opts.traces, "trace", nil,
		"read a consumer trace from `FILE` (- for standard input); may be repeated")
	flags.Func("since", "only generations since `TIME`: an age such as 24h, or a timestamp such as "+
		"2026-12-01T03:00:00Z", opts.since.Set)
	flags.IntVar(&opts.last, "last", 0,
		"only the latest `N` generations (default: all, but the table shows the latest 20)")
	flags.StringVar(&opts.save, "save", "", "write a trace to `FILE`")
	flags.BoolVar(&opts.anonymise, "anonymise", false, "replace all names in the trace that --save writes")
	flags.StringVar(&opts.html, "html", "", "write an HTML report with charts to `FILE`")
	flags.Int32Var(&opts.partitions, "partitions", 0,
		"how many `PARTITIONS` __consumer_offsets has; needed if you lack the Describe ACL on that topic")
	output.AddFlag(cmd, &opts.format, output.Table, output.Wide, output.JSON, output.YAML)
	connect.AddFlags(cmd, &opts.connect)
	for _, name := range []string{"log-zone", "since", "last", "partitions"} {
		_ = cmd.RegisterFlagCompletionFunc(name, cobra.NoFileCompletions)
	}
	return cmd
}

// usesCluster reports whether the command should read from a cluster. It
// ignores the environment variables if logs or traces are given, because those
// files may come from a different cluster.
func (o *options) usesCluster() bool {
	return o.connect.Given() ||
		len(o.logs)+len(o.traces) == 0 && os.Getenv("ASSIGNKIT_BROKERS")+os.Getenv("ASSIGNKIT_PROFILE") != ""
}

// check validates the flags, and the files that they name.
func (o *options) check(given func(flag string) bool) error {
	switch {
	case o.group == "":
		return cmdutil.Usage("the group name is missing; give it as an argument or with --group")
	case !utf8.ValidString(o.group):
		return cmdutil.Usage("--group %q is not valid UTF-8", o.group)
	case !o.usesCluster() && len(o.logs)+len(o.traces) == 0:
		return cmdutil.Usage("no source to read from; give --brokers, --profile, --broker-log or --trace")
	case given("last") && o.last < 1:
		return cmdutil.Usage("--last %d: must be a positive number of generations, such as 5", o.last)
	case o.anonymise && (o.save == "" || o.html != ""):
		return cmdutil.Usage("--anonymise applies only to --save; for anonymised tables or HTML, run replay on the " +
			"saved trace")
	case o.save == "-" || o.html == "-":
		return cmdutil.Usage("--save and --html need a file name; they cannot write to standard output")
	case o.zone.Location != nil && len(o.logs) == 0:
		return cmdutil.Usage("--log-zone has no effect without --broker-log")
	case o.partitions > 0 && !o.usesCluster():
		return cmdutil.Usage("--partitions has no effect without --brokers or --profile")
	case given("partitions") && o.partitions < 1:
		return cmdutil.Usage("--partitions %d: must be a positive number, such as 50", o.partitions)
	}

	read := slices.Concat(o.logs, o.traces)
	if err := cmp.Or(input.CheckFiles(read), input.CheckOutputs(read, o.save, o.html)); err != nil {
		return err
	}

	// Fail now rather than after reading a long history.
	for _, file := range []struct{ flag, name string }{{"--save", o.save}, {"--html", o.html}} {
		if file.name == "" {
			continue
		}
		if err := output.Writable(file.name); err != nil {
			return fmt.Errorf("%s: %w", file.flag, err)
		}
	}
	return nil
}

// zone is the value of the --log-zone flag.
type zone struct{ *time.Location }

// Set parses a time zone name.
func (z *zone) Set(text string) (err error) {
	z.Location, err = time.LoadLocation(text)
	if err != nil || text == "" {
		return fmt.Errorf("unknown time zone %q; use a name such as UTC, Local or Europe/Berlin", text)
	}
	return nil
}

// since is the value of the --since flag: either a timestamp or an age.
type since struct {
	at  time.Time
	ago time.Duration
}

// Set parses a time or a duration.
func (s *since) Set(text string) error {
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		*s = since{at: at}
		return nil
	}
	ago, err := time.ParseDuration(text)
	if err != nil || ago <= 0 {
		return fmt.Errorf("invalid time %q; use an age such as 24h or a timestamp such as 2026-12-01T03:00:00Z", text)
	}
	*s = since{ago: ago}
	return nil
}

func (s *since) time(now time.Time) time.Time {
	if s.ago > 0 {
		return now.Add(-s.ago)
	}
	return s.at
}
