// Package simulate implements the simulate command. It loads a group and its
// events, runs them with package simulation, and prints the result.
package simulate

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/input"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/protosim"
	"github.com/assignkit/assignkit/cli/internal/report/doubt"
	"github.com/assignkit/assignkit/cli/internal/report/measure"
	"github.com/assignkit/assignkit/cli/internal/report/protocols"
	"github.com/assignkit/assignkit/cli/internal/report/verdict"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/simulation"
)

// options holds the command's flags.
type options struct {
	source.Options

	strategies []string
	whatIf     counts // group sizes to compare; zero without --what-if
	doubts     doubt.List
	assertions []*simulation.Assertion
	question   question // a partition to explain
	junit      string   // path of the JUnit report, or ""
	html       string   // path of the HTML report, or ""
	protocols  protocols.Options
	failover   bool // simulate a coordinator crash

	clients map[string]string // client ids of a real group; see [source.Origin]

	full   bool
	format output.Format
}

const long = `Simulate a series of events in a consumer group. For each strategy, show which
member owns which partitions, which partitions move and how even the load is.

The group comes from flags, a scenario file (YAML or JSON), a file of test cases
(JSON), a running cluster (--brokers and --group) or --import. The file name "-"
means standard input. --import reads the output of these commands, also several
in one file:

  kafka-consumer-groups --describe
      Kafka 0.10 and later. Needs the offsets table or --members --verbose. The
      tables of --members and --state can supplement them.
  rpk group describe
      Text, not JSON.
  kafkactl describe consumer-group
      Tables or JSON. These lack member IDs, so members are CLIENT-ID@HOST.
  confluent kafka consumer group lag list
      The table, not JSON. It omits members without partitions.
  kafka-topics --describe
      Supplies exact partition counts. Alone, it creates an empty group.
  assignctl group describe -o json
      Includes subscriptions, racks, labels, capacities and uptimes.

An import skips prompts, log messages, Markdown and line prefixes. It rejects
truncated or wrapped rows, since skipping one would change the group. It also
rejects most rows without their heading, a rebalancing group, and a table inside
a JSON string, as Ansible prints it. Without partition counts, the highest
partition shown is the topic's last. Without instance IDs, a member counts as
static if its ID ends in a UUID and does not begin with its client ID.

Scenarios, cases, imports, traces, baselines and logs may be UTF-8, or UTF-16
with a byte order mark, and may be gzipped. Size limits apply after
decompression. Terminal escape sequences are removed. A JSON object with
"events" or "assert" is a scenario. One that is valid both as a scenario and as
a case counts as a case, unless the file name ends in .yaml or .yml.

In flags and scenarios, a topic's name must be one that Kafka allows. Flags have
no shorthand for several names, and refuse 3x4 or pod-{1..8}. If you mean such a
name, put its item in double quotes, as in --members '"3x4",b'.

--trace replays recorded rebalances under each strategy. The row "recorded"
shows what really happened. --import also accepts a trace. The simulation then
starts from the group's state after the last recorded rebalance.

For a live or imported group, tables show the strategy that the group uses. They
also show sticky if sticky does better. JSON and YAML always begin with sticky,
and add the group's own strategy as a result marked "own_strategy". Assertions
must hold under both.

For such a group, tables measure load by partition count, and show the lag per
member beside it. New members subscribe to all topics.

A client is recognised by its default client ID, or by the form of a KIP-848
member ID. Where clients differ under one strategy name, the preview takes the
model that reproduces the assignment. Sarama's and kafka-go's assignors order
members by member ID alone, and ignore racks. Up to 1.62, Sarama's roundrobin
puts partition 10 before 2. kafka-go's range spreads the remainder over the
group, and its roundrobin restarts for each topic.

Live members send their uptime only if the group's strategy reads it. Only a
strategy with the name of the group's own gets their user data. For other
strategies and for new members, the UserData hook runs on your machine. The hook
also takes over if its data changes with the member's assignment.

If the strategy declares the signal rate, a live preview counts the records
whose timestamps are within the last 30 s. It watches a topic without such
records for 2 s instead.

Required ACLs for a live group: Describe on the group and on its topics. To use
measured load, also Describe on the group GROUP.assignkit-load. Nothing in the
cluster is changed.

The scenario's events run first. Events given as flags follow, in command-line
order. Select existing members by name, or with a pattern such as 'billing-*'.
A name is a member ID, instance ID, client ID, host, or an ID as tables shorten
it, in which three dots can replace the ellipsis. An event applies to all
members that share the name.

The members on one host are a pod, which a deploy replaces as a whole. In a real
group, each address is a pod, unless it is the only one or client IDs show that
it is a gateway. This describes three pods of four members, and adds a fourth:

  --members 12 --pods 3 --join 4,host=new

If all pods have the same client IDs, a new pod of their size gets those too.
Under sticky?host=LABEL, the moves that even the hosts count as needed, unless
there is a tolerance. If the members are even, regret then measures the hosts.

A pod's stop and its start get one rebalance each. If its consumers start a
second or more apart, a real group can rebalance more often, and range then
moves several times as much. Without default client IDs, several gateways look
like pods.

A broker makes up the IDs of dynamic members, and many strategies go by their
order. Where that order is left to chance, the report gives the span of the
figures over other orders, and judges by the worst. Names that you choose keep
their order.

The rules for those orders are:

  - Members given by a count, their replacements, and new members of a KIP-848
    group can sort anywhere. A new member of a real group sorts anywhere among
    those with its client ID. If a client ID holds a Deployment's pod name, such
    as web-7d9f8-b2x4k, its replacement sorts anywhere among those of web-.
  - The spans cover the moves after the start, and the skew, unassigned
    partitions and rack misses at the end. Pauses and --what-if use one order.
  - Up to 720 orders are tried, and fewer in a larger preview. "About" marks a
    sample, which is always the same, and may miss the extremes. With a plugin,
    the other orders have at most 20 steps in all.
  - A preview of 10,000 partitions, or of many steps and members, tries none
    without --full, and says so for range and roundrobin. Assertions, and
    --join N in a real group, always try the first and the last place.
  - An assertion can be false in an order that was not tried.
  - A strategy that matches or hashes the IDs gets a note, and no span.

--member-table gives labels and capacities to members by instance ID or rack,
also to those that join later. With the table and the strategy of a broker's
assignor, simulate predicts its assignment; add --weights none for a live group,
as a broker shows no lag. 'assignctl help serve' describes the table.

In --members and --join, properties describe the names or the count before them:

  --members a,b,rack=x,c,rack=y --join 2,label.tier=gold,topics=orders+payments

Here a and b are in rack x. After a single name, instance=ID makes the member
static. After a count, instance=web adds the static members web-1, web-2 and so
on, or continues that series. This syntax is for flags only: in a scenario,
write a member as a mapping.

Put double quotes around an item that contains commas:

  --members 'a,"label.p=0,1,2"'

A deploy replaces each member with a new member that has a new ID. Static
members keep their identity, so no partitions move. Compare:

  --members 3 --deploy 'member-*'
  --members 3 --deploy 'member-*' --static

-o wide shows a whole deploy's moves per partition, with and without the
consumer's Config.Revision. The best possible figure is 1.

That table is left out if a real group's clients have no revisions. With a
surge, the first new member is on trial, and takes its ordinary share. Revisions
do not affect an eager strategy, so "if cooperative" marks the figure of its
cooperative form. A replacement's ID sorts where the old one did. With real IDs,
range and roundrobin move other amounts.

If partitions have lag, --what-if also lists the sizes that lower MAX-LAG. If
one partition holds at least an even share of the lag, the report names it: more
members cannot get below that.

The default table has each strategy's moves in all steps, and its loads after
the last. -o wide has a row for each step, and tables of partitions, hosts and
utilisation. A rules file or a plugin goes by its name, unless two share one.

UNASSIGNED leaves out the partitions that the rule allow_unread covers. JSON and
assertions count them. For utilisation, a member without load signals gets the
median speed, scaled by its capacity.

--html replaces its file atomically, so that must be a regular file. The same
run produces the same bytes, except with bench --time. To stay below 5 MiB, a
report condenses more than 250 rows of partitions, 500 members, 240 steps or 24
strategies. On a phone, wide tables and diagrams need horizontal scrolling.

If one call of a strategy takes 4 s, the command names the strategy on standard
error. After a minute, it exits with 1. --timeout 10m raises that limit. A
plugin has its own parameter timeout.

An assertion (--assert, or assert: in a scenario) is an expression that must be
true after every step, including the start. For example:

  skew <= 1
  all(members, .load <= 10)
  owner("payments", 0) == "billing-1"
  step.number == 0 || moved.voluntary <= 3

An assertion refers to a metric by its JSON name. It can also use these names:
moved, members, partitions, owner(), step and strategy.
See docs/reference/simulation.md.
Failed assertions are listed after the normal output, and the exit code is 3.

What a run could not know, such as a missing input, is a doubt. Doubts precede
the results. If standard error goes elsewhere, it gets them too. With assertions
or --strict, the exit code is then 3, and JUnit has a failed suite "doubts". If
a strategy reads an input that no step has, its summary begins with "input
missing".

` + protocols.Help + `
--failover simulates a coordinator failure during a rebalance. It uses the first
rebalance after the initial assignment. That rebalance runs five times, and the
coordinator dies in a different phase each time. The output shows what state the
new coordinator loads, what the members see and how long recovery takes. No
partition ever has two owners, because the coordinator stores an assignment
before sending it. The gap is longest if half of the members have synced,
because the partitions that they revoked wait for the failover.
See docs/assignctl/estimate-pauses.md.

REGRET, MINIMUM and EXCESS go by what each strategy balances, within its
constraints. They are "-" if its optimum is not known.

With -o wide, the table of steps has these columns:

`

const example = `  assignctl simulate --topics orders=12 --members 3 --join 1 \
    --strategy range-even,roundrobin,sticky
  assignctl simulate --topics orders=12,payments=6 --members a,b,c \
    --leave a --grow orders=24 -o wide
  assignctl simulate --topics orders=24 --members 12 --pods 3 --deploy '*'
  assignctl simulate --topics orders=126 --what-if members=1..20
  assignctl simulate --topics orders=12 --members 3 --join 1 \
    --assert 'skew <= 1' --assert 'moved.excess == 0'
  assignctl simulate deploy.yaml --strategy sticky -o json
  assignctl simulate deploy.yaml --strategy sticky,range-even --html deploy.html
  assignctl simulate --topics orders=100 --members 10 --join 1 \
    --protocol eager,cooperative,handover --timing revoke=200ms
  assignctl simulate --brokers embedded --group billing --join 1
  kafka-consumer-groups.sh --bootstrap-server localhost:9092 \
    --describe --group billing --members --verbose | \
    assignctl simulate --import - --join 2
  assignctl simulate --trace rebalances.jsonl --strategy sticky,range-even`

// NewCommand returns the simulate command. A non-nil runF replaces its action.
func NewCommand(io *iostreams.Streams, runF func(context.Context, *options) error) *cobra.Command {
	opts := &options{IO: io}
	if runF == nil {
		runF = run
	}
	cmd := &cobra.Command{
		Use:   "simulate [GROUP|SCENARIO.yaml|CASES.jsonl|-]",
		Short: "Simulate how strategies assign partitions as a group changes",
		Long: long + measure.Help(measure.Always) +
			"\nIt has these too, unless they are 0 in every row:\n\n" + measure.Help(measure.Wide),
		Example: example,
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Take(cmd, args)
			if err := opts.check(); err != nil {
				return err
			}
			return runF(cmd.Context(), opts)
		},
		ValidArgsFunction: source.CompleteFile,
	}
	opts.addFlags(cmd)
	return cmd
}

func (o *options) addFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.SortFlags = false
	o.AddGroupFlags(cmd)
	flags.FuncP("strategy", "s",
		"compare these strategies: `SPEC`,... (default: the scenario's or the group's, else sticky)",
		source.ListFlag(&o.strategies))
	o.AddEventFlags(cmd)
	flags.Func("what-if", "compare group sizes: `members=FROM..TO`", o.whatIf.parse)
	flags.Func("assert", "exit with 3 unless `EXPR`, such as 'skew <= 1', is true after every step",
		verdict.AssertFlag(&o.assertions))
	o.doubts.AddFlag(cmd)
	flags.Func("explain", "also explain why `TOPIC:PARTITION` went to its final owner", o.question.parse)
	flags.StringVar(&o.junit, "junit", "", "write assertion results to `FILE` as JUnit XML")
	flags.StringVar(&o.html, "html", "", "write an HTML report with charts and tables of all steps to `FILE`")
	o.protocols.AddFlags(cmd)
	flags.BoolVar(&o.failover, "failover", false,
		"simulate a coordinator failure in the first rebalance that follows the initial assignment")
	flags.BoolVar(&o.full, "full", false,
		"show every member and partition, and try even a large group with revisions and other orders of member IDs")
	output.AddFlag(cmd, &o.format, output.Table, output.Wide, output.JSON, output.YAML)
	o.AddClusterFlags(cmd)

	specs.CompleteFlag(cmd, "strategy", true)
}

// check rejects conflicting flags.
func (o *options) check() error {
	o.AnyMembers, o.Counts = o.whatIf.asked(), !o.format.Structured()
	switch {
	case o.Empty == "" && o.whatIf.asked() && o.Trace != "":
		return cmdutil.Usage("--what-if cannot be used with --trace; use --import %s to start from the end of the "+
			"trace", o.Trace)
	case o.Empty == "" && o.whatIf.asked() && len(o.Events) > 0:
		return cmdutil.Usage("--what-if cannot be used with events such as --join; it compares group sizes only")
	case o.Empty == "" && o.whatIf.asked() && (len(o.assertions) > 0 || o.junit != ""):
		return cmdutil.Usage("--what-if cannot be used with --assert or --junit")
	case o.Empty == "" && o.whatIf.asked() && o.question.of != nil:
		return cmdutil.Usage("--what-if cannot be used with --explain")
	case o.Empty == "" && o.whatIf.asked() && o.html != "":
		return cmdutil.Usage("--what-if cannot be used with --html")
	case o.Empty == "" && o.whatIf.asked() && len(o.protocols.Protocols) > 0:
		return cmdutil.Usage("--what-if cannot be used with --protocol")
	case o.Empty == "" && o.failover && (o.whatIf.asked() || len(o.assertions) > 0 || o.junit != "" ||
		o.question.of != nil):
		return cmdutil.Usage("--failover cannot be used with --what-if, --assert, --junit or --explain")
	case o.Empty == "" && o.failover &&
		slices.ContainsFunc(o.protocols.Protocols, func(p protosim.Protocol) bool { return !p.Classic() }):
		return cmdutil.Usage("--failover supports only the protocols eager, cooperative and handover")
	case o.Empty == "" && o.protocols.Check(o.failover, o.mayStopMembers()) != nil:
		return o.protocols.Check(o.failover, o.mayStopMembers())
	case o.html == "-":
		return cmdutil.Usage("--html needs a file name; it cannot write to standard output")
	}
	read := slices.AppendSeq([]string{o.File, o.Import, o.Trace, o.MemberTable}, maps.Values(o.Signals))
	return cmp.Or(o.Check(), input.CheckOutputs(read, o.html, o.junit))
}

// mayStopMembers reports whether the input can have events that stop members.
func (o *options) mayStopMembers() bool { return o.File != "" || len(o.Events) > 0 }
