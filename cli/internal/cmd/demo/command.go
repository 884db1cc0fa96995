// Package demo implements the demo command. It runs an in-process cluster, a
// producer, and members that join and leave according to a script. The members
// are real consumers from package consumer.
package demo

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// options holds the command's flags.
type options struct {
	protocols map[string]string // the protocol name of each strategy

	io     *iostreams.Streams
	format output.Format

	scene      string
	topics     []strategy.Topic
	members    int
	strategies []string
	pace       time.Duration
	duration   time.Duration
	seed       uint64
	html       string

	empty bool // --html was given an empty value

	cluster embedded.Options // tests put the cluster on an in-memory network
}

// Limits that let the demo fit in one process.
const (
	maxMembers    = 20
	maxPartitions = 1000
	maxStrategies = 9 // each strategy is selected with one of the keys 1 to 9
	minPace       = 100 * time.Millisecond
)

// defaultDuration is how long the demo runs if it has no full-screen view and
// --duration is not given.
const defaultDuration = 20 * time.Second

const long = `Run consumer groups against an in-memory cluster while members join, leave and
crash. Each strategy has its own group on the same topics, and all groups go
through the same changes at the same time.

The members are real consumers that read real records; nothing is simulated.

On a terminal, the screen shows one group's assignment, with statistics for all
groups below it. The keys are:

  1, 2, ...   show the first strategy's group, the second's, and so on
  space       pause or resume the automatic changes
  a           add a member
  k           kill a member, so that its session has to time out
  l           make a member leave cleanly
  q, Ctrl-C   quit

Without a terminal, the command prints a line for each change. It then prints a
line for each group, once that group is stable again. A group is stable once its
members share a generation, hold their assignments and have read every
partition. That takes sticky?cooperative longer, because it keeps processing
partitions while it hands them over.

Each partition receives a record every 25 ms, or less often above 50 partitions.
The gap is the longest time that a partition went unprocessed. Tens of
milliseconds are scheduling noise. When a member is killed, the gap lasts for
the session timeout (3 s) under every strategy. Such gaps are therefore reported
separately. "repeated" counts the records that were processed again because a
killed member had not committed them.

The same --seed repeats the changes. Moves can still differ, because members may
join in another order. --html covers the last 2,000 changes.

--scene load shows something else, in 30 s. Two groups, of sticky and of load,
each start with a member that gets more records than it can handle. Every 2 s, a
line shows each group's worst latency, its members' utilisation and its moves.
Only --duration and --output apply to this scene.

In that scene, each group is cooperative, and has 3 members and its own topic of
12 partitions. A member handles one record at a time, in 10 ms. The first
member's partitions get 140 records per second, and each other member's get 36.
Latency is the time from producing a record to having handled it.`

// NewCommand returns the demo command. If runF is not nil, the command calls
// runF instead of running the demo.
func NewCommand(io *iostreams.Streams, runF func(context.Context, *options) error) *cobra.Command {
	opts := &options{io: io}
	if runF == nil {
		runF = run
	}

	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Watch consumer groups rebalance on an in-memory cluster",
		Long:  long,
		Example: `  assignctl demo --duration 4s --pace 500ms
  assignctl demo --strategy 'sticky?cooperative,range-even' --topics orders=12 \
    --members 3 --seed 7 --duration 4s --pace 500ms --html demo.html
  assignctl demo --duration 3s -o json
  assignctl demo --scene load --duration 4s`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			opts.empty = cmd.Flags().Changed("html") && opts.html == ""
			var err error
			switch opts.scene {
			case sceneChanges:
				err = opts.check(cmd.Flags().Changed("duration"))
			case sceneLoad:
				err = opts.checkLoadScene(cmd.Flags())
			default:
				err = cmdutil.Usage("--scene %q: must be %s or %s", opts.scene, sceneChanges, sceneLoad)
			}
			if err != nil {
				return err
			}
			return runF(cmd.Context(), opts)
		},
	}

	opts.addFlags(cmd)
	return cmd
}

func (o *options) addFlags(cmd *cobra.Command) {
	o.topics = []strategy.Topic{{Name: "orders", Partitions: 12}, {Name: "payments", Partitions: 6}}
	o.strategies = []string{"sticky?cooperative", "sticky", "range"}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&o.scene, "scene", sceneChanges,
		"the `SCENE`: changes, in which members come and go, or load, in which one is overloaded")
	_ = cmd.RegisterFlagCompletionFunc("scene",
		cobra.FixedCompletions([]string{sceneChanges, sceneLoad}, cobra.ShellCompDirectiveNoFileComp))
	f.FuncP("strategy", "s", "run one group for each strategy: `SPEC`,... (default "+strings.Join(o.strategies,
		",")+")", o.setStrategies)
	f.Func("topics", "topics to consume: `TOPIC=N`,... where N is the partition count (default orders=12,payments=6)",
		func(text string) (err error) {
			o.topics, err = source.Topics(text)
			return err
		})
	f.IntVar(&o.members, "members", 3, "the `NUMBER` of members that each group starts with")
	f.DurationVar(&o.pace, "pace", 3*time.Second, "time to wait before the next change, once all groups are stable")
	f.DurationVar(&o.duration, "duration", 0,
		"stop after this time (default: never on a terminal, otherwise "+defaultDuration.String()+")")
	f.Uint64Var(&o.seed, "seed", 1, "random `SEED` for the changes")
	f.StringVar(&o.html, "html", "", "write an HTML report to `FILE` on exit")
	output.AddFlag(cmd, &o.format, output.Table, output.JSON)
	specs.CompleteMemberFlag(cmd, "strategy", true)
}

func (o *options) setStrategies(text string) error {
	list, err := source.List(text)
	if err != nil {
		return err
	}
	for i, spec := range list {
		if slices.Contains(list[:i], spec) {
			return cmdutil.Usage("strategy %s is listed twice", spec)
		}
	}
	o.strategies = list
	return nil
}

// check validates the flags of --scene changes. It also sets the default
// duration and each strategy's protocol name.
func (o *options) check(hasDuration bool) error {
	partitions := partitionlist.Total(o.topics)
	switch {
	case o.empty:
		return cmdutil.Usage("--html is empty")
	case o.html == "-":
		return cmdutil.Usage("--html needs a file name; it cannot write to standard output")
	case o.members < 1 || o.members > maxMembers:
		return cmdutil.Usage("--members %d: must be between 1 and %d", o.members, maxMembers)
	case len(o.strategies) > maxStrategies:
		return cmdutil.Usage("--strategy lists %d strategies; the maximum is %d", len(o.strategies), maxStrategies)
	case partitions > maxPartitions:
		return cmdutil.Usage("--topics has %d partitions; the maximum for the demo is %d", partitions, maxPartitions)
	case o.pace < minPace:
		return cmdutil.Usage("--pace %v: the minimum is %v", o.pace, minPace)
	case hasDuration && o.duration <= 0:
		return cmdutil.Usage("--duration %v: must be positive; omit it to run until interrupted on a terminal, or "+
			"for 20s otherwise", o.duration)
	case !hasDuration && !o.live():
		o.duration = defaultDuration
	}

	// These assignors are only inspected. Each member creates its own later.
	o.protocols = map[string]string{}
	for _, spec := range o.strategies {
		assignor, err := specs.ParseForMember(spec)
		if err != nil {
			return err
		}
		o.protocols[spec] = assignor.Name()
		o.warnOfInputs(spec, assignor)
		if err := strategy.Close(assignor); err != nil {
			return err
		}
	}
	return nil
}

// warnOfInputs names the inputs that a strategy reads but the demo's members
// lack: they have no labels, racks or instance ids.
func (o *options) warnOfInputs(spec string, a strategy.Assignor) {
	reads := slices.DeleteFunc(strategy.InputsOf(a), func(name string) bool {
		return !strings.HasPrefix(name, "member.")
	})
	missing := diagnose.Absent(reads, &strategy.Group{Topics: o.topics, Members: make([]strategy.Member, 1)})
	if len(missing) > 0 {
		fmt.Fprintf(o.io.Err, "%s: %s\n", o.io.Name, output.Clean(source.MissingDoubt(spec, missing)))
	}
}

// live reports whether the demo can draw a full-screen view on a terminal.
func (o *options) live() bool { return o.io.Size != nil && o.format != output.JSON }
