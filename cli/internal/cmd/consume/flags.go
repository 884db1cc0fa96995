package consume

import (
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/consumer"
)

// options holds the flags and arguments.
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
	revision   string
	commit     string
	session    time.Duration
	heartbeat  time.Duration
	trace      string
	explain    questions
	onAssign   string
	onRevoke   string
	onLost     string
	noRecords  bool
	measure    bool

	readUncommitted bool

	onPrepare, onDiscard string
	closeTimeout         time.Duration
	closeTimeoutGiven    bool
	commitGiven          bool
	prepareTimeout       time.Duration

	protocol, serverAssignor string
	conversion               string
	handOverAfter            time.Duration
}

// The values of --commit, which selects how offsets are committed.
const (
	commitAuto  = "auto"
	commitSync  = "sync"
	commitAsync = "async"
	commitNone  = "none"
)

// addFlags adds all flags, in the order in which the help lists them.
func (o *options) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.SortFlags = false
	o.addGroupFlags(f)
	o.addRecordFlags(f)
	o.addCallbackFlags(f)
	o.addMemberFlags(f)
	o.addDiagnosticFlags(f)
	output.AddFlag(cmd, &o.format, output.Table, output.JSON)
	connect.AddFlags(cmd, &o.connect)
	specs.CompleteMemberFlag(cmd, "strategy", true)
}

// addGroupFlags adds the flags that select the group, its topics and its
// protocol.
func (o *options) addGroupFlags(f *pflag.FlagSet) {
	f.StringVarP(&o.group, "group", "g", "", "the `NAME` of the group to join")
	f.StringSliceVarP(&o.topics, "topics", "t", nil,
		"consume these comma-separated `TOPICS`; waits for topics that do not exist yet")
	f.StringArrayVar(&o.patterns, "pattern", nil,
		"consume all current and future topics whose whole name matches the regular expression `RE`; may be repeated")
	f.StringArrayVar(&o.exclude, "exclude", nil, "with --pattern: skip topics that match `RE`; may be repeated")
	f.StringSliceVarP(&o.strategies, "strategy", "s", []string{defaultStrategy},
		"the strategy, as a `SPEC`; if you give several, the group uses the first strategy that all members support")
	f.StringVar(&o.protocol, "group-protocol", string(consumer.GroupProtocolClassic),
		"the group `PROTOCOL`: classic, or consumer (KIP-848), in which the broker assigns the partitions")
	f.StringVar(&o.serverAssignor, "server-assignor", "",
		"with --group-protocol consumer: the `NAME` of the broker's assignor, such as uniform or range")
	f.StringVar(&o.conversion, "conversion", string(consumer.ConversionAuto),
		"whether members of the consumer protocol may take over a classic group: `MODE` is allow, refuse, "+
			"or auto, which allows it unless that costs a feature")
}

// addRecordFlags adds the flags that select the records, and how they are
// printed and committed.
func (o *options) addRecordFlags(f *pflag.FlagSet) {
	f.FuncP("partition", "p", "read `TOPIC:PARTITIONS` without a group, such as orders:3 or orders:0-3,7; "+
		"TOPIC alone reads all partitions; may be repeated", o.chosen.Set)
	f.StringVar(&o.from, "from", "earliest", "where to `START` if no offset is committed: earliest, latest, an "+
		"offset, a timestamp such as 2026-01-31T12:00:00Z, or an age such as 10m")
	f.StringVar(&o.to, "to", "", "with --partition: stop before `END`, which is an offset, a timestamp, an age or "+
		"\"now\" (default: never stop)")
	f.Int64VarP(&o.count, "count", "n", 0, "exit after `N` records; 0 means no limit")
	f.BoolVar(&o.readUncommitted, "read-uncommitted", false, "also read the records of open and aborted transactions")
	f.BoolVar(&o.noRecords, "no-records", false, "do not print records")
	f.StringVar(&o.commit, "commit", commitAuto,
		"commit `MODE`: auto, sync (after each record), async (after each record, without waiting) or none; "+
			"required in a group that other clients use")
}

// addCallbackFlags adds the flags that set the callbacks and the timing of a
// hand-over.
func (o *options) addCallbackFlags(f *pflag.FlagSet) {
	f.StringVar(&o.onAssign, "on-assign", "", "run `CMD` when partitions are assigned, before consuming from them")
	f.StringVar(&o.onRevoke, "on-revoke", "", "run `CMD` when partitions are revoked, before another member gets them")
	f.StringVar(&o.onLost, "on-lost", "", "run `CMD` when partitions are lost")
	f.StringVar(&o.onPrepare, "on-prepare", "",
		"run `CMD` before a partition moves here, while its owner keeps consuming")
	f.StringVar(&o.onDiscard, "on-discard", "", "with --on-prepare: run `CMD` when a partition will not come after all")
	f.DurationVar(&o.prepareTimeout, "prepare-timeout", 0,
		"how long --on-prepare may run before it is killed and the partition moves (default 2m)")
	f.DurationVar(&o.handOverAfter, "hand-over-after", 0,
		"how long a partition's owner keeps consuming after the next owner has learned of the move (default 400ms)")
}

// addMemberFlags adds the flags that describe the member and set its timeouts.
func (o *options) addMemberFlags(f *pflag.FlagSet) {
	f.StringVar(&o.static, "static", "", "join as a static member with this instance `ID` (default "+
		"$ASSIGNKIT_INSTANCE_ID)")
	f.StringVar(&o.rack, "rack", "", "the member's `RACK` (default $ASSIGNKIT_RACK)")
	f.StringSliceVar(&o.labels, "label", nil,
		"a member label, `KEY=VALUE`; may be repeated (default $ASSIGNKIT_LABELS, KEY=VALUE,...)")
	f.Int32Var(&o.capacity, "capacity", 0,
		"the member's capacity: it takes `N` times as much load as a member with capacity 1 (default "+
			"$ASSIGNKIT_CAPACITY, or 1)")
	f.DurationVar(&o.closeTimeout, "close-timeout", leaving,
		"the longest `DURATION` for handing over and leaving the group after an interrupt (or set "+
			"$ASSIGNKIT_CLOSE_TIMEOUT)")
	f.StringVar(&o.revision, "revision", "",
		"the member's `REVISION`, so that a rolling deploy moves each partition once (default $ASSIGNKIT_REVISION)")
	f.BoolVar(&o.measure, "measure-load", false,
		"measure and report the member's load for 'group describe' and 'simulate', whatever the strategy")
	f.DurationVar(&o.session, "session-timeout", 0,
		"how long the coordinator waits for a heartbeat before it removes the member (default 45s)")
	f.DurationVar(&o.heartbeat, "heartbeat", 0, "time between heartbeats (default 3s)")
}

// addDiagnosticFlags adds the flags that record and explain rebalances.
func (o *options) addDiagnosticFlags(f *pflag.FlagSet) {
	f.StringVar(&o.trace, "trace", "", "append a line of JSON for each rebalance to `FILE`")
	f.Func("explain", "explain why `TOPIC:PARTITION` went to its owner; the value moved explains up to ten "+
		"moved partitions; may be repeated", o.explain.Set)
}

func (o *options) check() error {
	switch {
	case o.group == "" && len(o.chosen) == 0:
		return cmdutil.Usage("--group is missing; give the group to join, or use --partition to read without a group")
	case len(o.topics) == 0 && len(o.patterns) == 0 && len(o.chosen) == 0:
		return cmdutil.Usage("--topics is missing; give the topics to consume, or use --pattern")
	case o.capacity < 0:
		return cmdutil.Usage("--capacity %d: the minimum is 1", o.capacity)
	case o.closeTimeout < time.Millisecond:
		return cmdutil.Usage("--close-timeout %v: the minimum is 1ms", o.closeTimeout)
	case o.count < 0:
		return cmdutil.Usage("--count %d: must not be negative", o.count)
	}
	switch o.commit {
	case commitAuto, commitSync, commitAsync, commitNone:
	default:
		return cmdutil.Usage("--commit %s: must be auto, sync, async or none", o.commit)
	}
	for _, l := range o.labels {
		if key, _, ok := strings.Cut(l, "="); !ok || key == "" {
			return cmdutil.Usage("--label %s: must be KEY=VALUE", l)
		}
	}
	if _, err := start(o.from, time.Now()); err != nil {
		return cmdutil.Usage("--from %s: %w", o.from, err)
	}
	return o.checkPrepare()
}
