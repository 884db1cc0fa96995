// Package consume has the command that joins a group with any strategy, or reads chosen partitions, and shows what happens there.
package consume

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/specs"
)

// options is what the command line says.
type options struct {
	io      *iostreams.Streams
	connect connect.Options
	format  output.Format

	group      string
	topics     []string
	patterns   []string
	exclude    []string
	chosen     choices
	to         string
	strategies []string
	from       string
	count      int64
	static     string
	rack       string
	labels     []string
	capacity   int32
	commit     string
	session    time.Duration
	heartbeat  time.Duration
	trace      string
	explain    questions
	onAssign   string
	onRevoke   string
	onLost     string
	noRecords  bool
}

// How offsets are committed.
const (
	commitAuto  = "auto"
	commitSync  = "sync"
	commitAsync = "async"
	commitNone  = "none"
)

// NewCommand returns the command.
func NewCommand(io *iostreams.Streams) *cobra.Command {
	o := &options{io: io}
	cmd := &cobra.Command{
		Use:   "consume [GROUP]",
		Short: "Join a group, or read chosen partitions, and show what comes",
		Long: `Join a consumer group as one of its members, with any strategy, and print the
partitions that are assigned, revoked and lost, and the records. An interrupt
leaves the group in good order, and so does reaching --count: both exit with 0.

Commands given with --on-assign, --on-revoke and --on-lost are run by the shell
with the partitions as JSON on their standard input, and waited for:
--on-revoke 'sleep 3' is a member that is slow to give partitions up. What they
print goes to standard error. They do not see the variable with the password.

--explain tells after each rebalance why a partition is where it is, if this
member leads the group and so has decided; else, who has. 'moved' stands for
all partitions that are not with whom they were before.

--partition reads chosen partitions instead, without a group: nobody else gets
fewer, and nothing is committed. With --to it ends by itself when all of them
have come to that point, and exits with 0; interrupted before, with 130.

With a plugin among the strategies the signal HUP has lock files read again, and
plugins upgraded that are locked anew. A plugin that fails to start stays as it
was.`,
		Example: `  assignctl consume --brokers embedded --group mine --topics orders --count 3
  assignctl consume --brokers localhost:9092 --group billing --topics orders \
    --strategy 'sticky?cooperative' --on-revoke 'jq .partitions' -o json
  assignctl consume --brokers embedded --group mine --topics orders --count 1 \
    --explain moved --explain orders:3
  assignctl consume --brokers embedded --partition orders:3 --from 5 --to 8
  assignctl consume --brokers localhost:9092 --partition orders:0-3,7 \
    --from 2026-01-31T12:00:00Z --to 10m -o json`,
		Args: cmdutil.GroupArgument,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.checkReplay(cmd.Flags().Changed); err != nil {
				return err
			}
			if err := o.check(); err != nil {
				return err
			}
			if len(o.chosen) > 0 {
				return runReplay(cmd.Context(), o)
			}
			return run(cmd.Context(), o)
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVarP(&o.group, "group", "g", "", "the `NAME` of the group to join")
	f.StringSliceVarP(&o.topics, "topics", "t", nil, "read these `TOPICS`, separated by commas; one that does not exist yet is waited for")
	f.StringArrayVar(&o.patterns, "pattern", nil, "read all topics, those to come as well, whose whole name matches the regular expression `RE`; may be repeated")
	f.StringArrayVar(&o.exclude, "exclude", nil, "but not those that match `RE`; may be repeated")
	f.StringSliceVarP(&o.strategies, "strategy", "s", []string{"sticky?cooperative"}, "assign with `SPEC`, or the first of several that all members have")
	f.VarP(&o.chosen, "partition", "p", "read `TOPIC:PARTITIONS` without a group, such as orders:3 or orders:0-3,7, or all of a TOPIC; may be repeated")
	f.StringVar(&o.from, "from", "earliest", "where to `START` without a committed offset: earliest, latest, an offset, a time as in 2026-01-31T12:00:00Z, or how long ago, as in 10m")
	f.StringVar(&o.to, "to", "", "with --partition: `END` before an offset or a time, given as for --from, or at what there is now (default: never)")
	f.Int64VarP(&o.count, "count", "n", 0, "leave after `N` records; 0: never")
	f.BoolVar(&o.noRecords, "no-records", false, "do not print records")
	f.StringVar(&o.commit, "commit", commitAuto, "commit offsets `HOW`: auto, sync (after each record), async (likewise, not waiting), none")
	f.StringVar(&o.onAssign, "on-assign", "", "run `CMD` when partitions are assigned, before their first record")
	f.StringVar(&o.onRevoke, "on-revoke", "", "run `CMD` when partitions are revoked, before anybody else gets them")
	f.StringVar(&o.onLost, "on-lost", "", "run `CMD` when partitions are lost")
	f.StringVar(&o.static, "static", "", "be a static member with the instance `ID` (default $ASSIGNKIT_INSTANCE_ID)")
	f.StringVar(&o.rack, "rack", "", "be in the `RACK` (default $ASSIGNKIT_RACK)")
	f.StringSliceVar(&o.labels, "label", nil, "have a label, `KEY=VALUE`; may be repeated (default $ASSIGNKIT_LABELS, KEY=VALUE,...)")
	f.Int32Var(&o.capacity, "capacity", 0, "take `N` times as much as a member with 1 (default $ASSIGNKIT_CAPACITY, or 1)")
	f.DurationVar(&o.session, "session-timeout", 0, "silence after which the group gives the member up (default 45s)")
	f.DurationVar(&o.heartbeat, "heartbeat", 0, "time between heartbeats (default 3s)")
	f.StringVar(&o.trace, "trace", "", "append a line of JSON for each rebalance to `FILE`")
	f.Var(&o.explain, "explain", "tell why partitions are where they are: `moved`, or TOPIC:PARTITION; may be repeated")
	output.AddFlag(cmd, &o.format, output.Table, output.JSON)
	connect.AddFlags(cmd, &o.connect)
	specs.CompleteFlag(cmd, "strategy", true)
	return cmd
}

func (o *options) check() error {
	switch {
	case o.group == "" && len(o.chosen) == 0:
		return cmdutil.Usage("--group is missing: the name of the group to join; or --partition, to read without one")
	case len(o.topics) == 0 && len(o.patterns) == 0 && len(o.chosen) == 0:
		return cmdutil.Usage("--topics is missing: what to read; or give --pattern")
	case o.capacity < 0:
		return cmdutil.Usage("--capacity %d: the least is 1", o.capacity)
	case o.count < 0:
		return cmdutil.Usage("--count %d: a number of records cannot be negative", o.count)
	}
	switch o.commit {
	case commitAuto, commitSync, commitAsync, commitNone:
	default:
		return cmdutil.Usage("--commit %s: there are auto, sync, async and none", o.commit)
	}
	for _, l := range o.labels {
		if key, _, ok := strings.Cut(l, "="); !ok || key == "" {
			return cmdutil.Usage("--label %s: is not KEY=VALUE", l)
		}
	}
	if _, err := start(o.from, time.Now()); err != nil {
		return cmdutil.Usage("--from %s: %w", o.from, err)
	}
	return nil
}
