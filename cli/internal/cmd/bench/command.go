// Package bench implements the bench command. It selects workloads, runs them
// with the public package bench, and prints the results or their differences
// from saved results.
package bench

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/input"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/doubt"
	"github.com/assignkit/assignkit/cli/internal/report/verdict"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// csvFormat is an output format that only this command supports.
const csvFormat output.Format = "csv"

// options holds the flags and arguments.
type options struct {
	io *iostreams.Streams

	workloads  []string // names, prefixes, patterns or files
	strategies []string
	traits     traits
	groupFlags groupFlags
	seeds      int
	first      uint64
	time       bool
	steps      bool
	list       bool
	doubts     doubt.List
	assertions []*simulation.Assertion
	junit      string // JUnit report path; "" for none
	html       string // HTML report path; "" for none
	compare    string // a file of results to compare with, "" for none
	failWorse  bool
	format     output.Format

	verdicts verdicts
	parsed   specs.List
	labels   specs.Labels
	remarks  []string  // notes on how to read the results
	own      *ownGroup // nil unless groupFlags give a group

	// fails says by label whether a strategy has failed an assertion in any run.
	// It is empty if no run had assertions.
	fails map[string]bool

	empty string // name of a flag that was given an empty value
}

const long = `Compare strategies on workloads. A workload is a group whose members join and
leave as they do in production. It is generated from a random seed.

Each workload runs once for each strategy and seed. The default table has a row
for each strategy. Its moves are the voluntary ones. With -o wide or --time,
each workload has its own rows, with the median of all seeds. If the worst
result differs from the median, it follows in parentheses.

To play the workloads on your own group, give it as in simulate: --members with
--topics, --import, or --brokers with --group. It goes through deploys, crashes,
a flapping pod, a restart of all pods, and scaling between half and twice its
size. A real group's own strategy is compared too, if it has a model. The
verdict says whether another would do better. For a built-in one, the last lines
say how to switch, or which page does.

If the group's strategy does not stay balanced, a balanced one does better, even
with more moves. Otherwise a strategy must win in moves or skew, and lose in
neither. If --strategy leaves the group's strategy out, assertions skip it.

For your own group, the default strategies are sticky, range-even and
roundrobin. For a KIP-848 group they are uniform, broker-range and sticky. Loads
are partition counts unless you add --weights lag, but strategies still get the
signal lag. --label and --racks work with --members, and --member-table with any
group.

Required ACLs for a live group: Describe on the group and on its topics. To use
measured load, also Describe on the group GROUP.assignkit-load. Nothing in the
cluster is changed.

Select workloads by full name, by the start of a name up to a slash (rolling,
grid/nested), or by a pattern ('rolling/*/one'). "profiles" selects the
production-like workloads, "grid" selects groups of many sizes, "leaders" moves
partition leaders between racks, and "all" selects everything. --list shows the
names. A workload can also be a scenario file or a consumer's trace. Files are
not random, so every seed gives the same result.

A name that ends in .yaml, .yml, .json, .jsonl, .txt or .gz is read as a file. A
scenario's strategy is ignored. A trace's lags become weights.

The verdict names the strategy that moved least among those that stayed
balanced. If none did, it compares moves with skew. If another strategy had a
lower skew without moving more, that one leads instead. Each quoted skew is the
worst of all runs.

With assertions, the verdict first names the strategies that met them in every
run, and then lists those by their moves. A strategy that failed one is neither
ranked nor advised.

A strategy is not ranked if it lacks an input or a topic that it names, needs
its fallback, leaves partitions unassigned or breaks its constraints. A run with
either of the last two counts as neither EVEN nor NO EXCESS. Beside a policy
with constraints, a strategy that has none is ranked only if there are
assertions. Partitions that the rule allow_unread covers do not count as
unassigned.

The minimum starts from the strategy's previous assignment, so an earlier
mistake is not counted twice. DISTURBED omits members that an eager rebalance
merely stops. --time cannot see a plugin's allocations.

range-even is Kafka's range assignor.

-o wide and --html add a table of the moves in whole deploys, with and without
the consumer's Config.Revision. It has the means of the first five seeds, for
the dynamic rolling workloads, surge, growth, mixed and a scenario's deploys.
With revisions, pods stop and start at the same times, and CloseTimeout is 60 s.
A stopping member thus waits 20 s for a successor, and some pods take longer to
start. In growth, moves of the added partitions count too.

If a policy depends on labels, racks or topic names, give them to the generated
workloads with --label, --racks and --topics. Members take the values in turn,
and so do partition leaders for racks. Repeat --label for each key; an empty
value leaves the label out. --topics replaces the topics, or only renames them
in a workload that needs its own. These flags do not apply to files.

The output is the same on every machine, except for the columns that --time
adds. To detect regressions, save the results with -o json and compare a later
run with that file:

  assignctl bench -o json > before.json
  assignctl bench --compare before.json

--compare uses the seeds that both results share. Runs match by workload and by
strategy, as you typed it, and the command fails if none matches. You may run a
subset, or add strategies, workloads and seeds. --fail-if-worse also fails on a
doubt, and in these cases:

  - A strategy or workload file is new while a saved one did not run.
  - A workload and strategy share no seed with the baseline.
  - The baseline is of other topics or another group. No figure then counts as
    better or worse.
  - The baseline lacks a figure, or regret or excess is known only there.
  - A label, rack or declared signal is missing that the baseline had.

A baseline records --topics and your own group, with its number of pods. A live
group still matches after a restart or a rebalance. It does not if a client ID,
a member's property, a partition's racks, or a signal that the strategy reads
has changed.

A baseline without a number of pods needs --pods none. One that records no
topics is taken to match --topics unless its figures show others.

More fallbacks are worse. With more of them, more unassigned partitions or a
newly missing input, nothing counts as better. If both results know the policy's
own optimum, policy_regret and policy_excess get the verdict, and a plain regret
or excess only "differs".

A change in time or memory counts only if a two-sided Mann-Whitney U test finds
it significant at 5%. It needs at least four seeds, and ten are better. Use an
idle machine, because the test cannot detect background load.

To keep spreadsheets from running formulas, CSV adds ' before text that starts
with =, +, -, @, a tab or a carriage return. Control characters are escaped.
JSON and CSV do not mark EXCESS with "*".

--assert takes an expression, as in simulate. In every workload, the expression
must be true after each step. A scenario's own assertions are checked too.
Failed assertions are listed after the normal output, and the exit code is 3.
A doubt, which is something that a run could not know, fails them too. With
--strict, it also fails a run without assertions.

The tables of the workloads have these columns:

`

const example = `  assignctl bench --list
  assignctl bench --members 6 --topics orders=24,payments=6
  assignctl bench --members 12 --pods 3 --topics orders=24
  assignctl bench --brokers embedded --group audit
  assignctl bench --workload rolling,herd --strategy sticky,range-even
  assignctl bench --workload profiles --strategy sticky --seeds 1 --strict \
    --assert 'policy.excess == 0' --assert 'policy.regret == 0'
  assignctl bench --workload 'grid/nested/*/members=20' --time
  assignctl bench --workload herd --racks a,b,c --topics orders=60 \
    --strategy 'sticky,sticky?locality'
  assignctl bench --workload growth -o csv --steps
  assignctl bench --workload rolling/one --html rolling.html`

// NewCommand returns the command.
func NewCommand(io *iostreams.Streams) *cobra.Command {
	opts := &options{io: io}
	opts.groupFlags.IO = io
	cmd := &cobra.Command{
		Use:     "bench",
		Short:   "Compare strategies on production-like workloads",
		Long:    long + explain(),
		Example: example,
		Args:    opts.noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			opts.empty = emptyFlag(cmd)
			if err := opts.check(cmd); err != nil {
				return err
			}
			return run(cmd.Context(), opts)
		},
	}
	opts.addFlags(cmd)
	return cmd
}

func (o *options) addFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.FuncP("workload", "w", "workloads to run: `NAMES`, patterns, files, or the keywords profiles, grid and all "+
		"(default profiles)", func(s string) error { return add(&o.workloads, s) })
	flags.FuncP("strategy", "s", "compare these strategies: `SPEC`,... "+
		"(default sticky,range-even,range,roundrobin)",
		func(s string) error { return add(&o.strategies, s) })
	o.traits.addFlags(flags)
	o.groupFlags.addFlags(cmd)
	flags.IntVar(&o.seeds, "seeds", 5, "number of seeds to run each workload with")
	flags.Uint64Var(&o.first, "seed", 1, "the first `SEED`; further seeds count up from it")
	flags.BoolVar(&o.time, "time", false, "measure each strategy's time and memory, one run at a time")
	flags.Func("assert", "exit with 3 unless `EXPR`, such as 'excess == 0', is true after every step",
		verdict.AssertFlag(&o.assertions))
	o.doubts.AddFlag(cmd)
	flags.StringVar(&o.junit, "junit", "", "write assertion results to `FILE` as JUnit XML")
	flags.StringVar(&o.html, "html", "", "write an HTML report with tables and charts of all steps to `FILE`")
	flags.StringVar(&o.compare, "compare", "", "show the differences from the results in `FILE`, saved with -o json")
	flags.BoolVar(&o.failWorse, "fail-if-worse", false,
		"with --compare: exit with 3 if any metric other than time or memory is worse, or cannot be compared")
	flags.BoolVar(&o.steps, "steps", false, "with -o json or csv: print every step as well as the totals")
	flags.BoolVar(&o.list, "list", false, "list the workloads without running them")
	output.AddFlag(cmd, &o.format, output.Table, output.Wide, output.JSON, csvFormat)
	o.groupFlags.addClusterFlags(cmd)

	specs.CompleteFlag(cmd, "strategy", true)
	_ = cmd.RegisterFlagCompletionFunc("workload", completeWorkloads)
}

// completeWorkloads completes the last name in a comma-separated list.
func completeWorkloads(_ *cobra.Command, _ []string, written string) ([]string, cobra.ShellCompDirective) {
	before := written[:strings.LastIndexByte(written, ',')+1]
	out := []string{
		before + all + "\teverything", before + profiles + "\tproduction-like workloads",
		before + "grid\tgroups of all sizes",
	}
	for _, w := range bench.All() {
		if !strings.HasPrefix(w.Name, "grid/") {
			out = append(out, before+w.Name+"\t"+w.Summary)
		}
	}
	return out, cobra.ShellCompDirectiveNoSpace
}

// add appends comma-separated items to list, without duplicates.
func add(list *[]string, text string) error {
	for item := range strings.SplitSeq(text, ",") {
		item = strings.TrimSpace(item)
		if item == "" {
			return cmdutil.Usage("%q has an empty item", text)
		}
		if !slices.Contains(*list, item) {
			*list = append(*list, item)
		}
	}
	return nil
}

// emptyFlag names a flag that was set to "", perhaps by an unset shell
// variable.
func emptyFlag(cmd *cobra.Command) string {
	for _, name := range []string{"junit", "html", "compare"} {
		if f := cmd.Flags().Lookup(name); f.Changed && f.Value.String() == "" {
			return name
		}
	}
	return ""
}

// maxSeeds guards against a mistyped --seeds.
const maxSeeds = 1000

// printsLines reports whether the output is for programs.
func (o *options) printsLines() bool { return o.format == output.JSON || o.format == csvFormat }

// check rejects conflicting flags.
func (o *options) check(cmd *cobra.Command) error {
	switch {
	case o.empty != "":
		return cmdutil.Usage("--%s is empty", o.empty)
	case o.html == "-":
		return cmdutil.Usage("--html needs a file name; it cannot write to standard output")
	case o.seeds < 1 || o.seeds > maxSeeds:
		return cmdutil.Usage("--seeds %d: must be between 1 and %d", o.seeds, maxSeeds)
	case o.steps && !o.printsLines():
		return cmdutil.Usage("--steps requires -o json or -o csv; to see a scenario's steps in a table, use simulate")
	case o.compare != "" && o.format == csvFormat:
		return cmdutil.Usage("--compare cannot be used with -o csv; use -o table or -o json")
	case o.compare != "" && o.steps:
		return cmdutil.Usage("--compare cannot be used with --steps; it compares totals only")
	case o.failWorse && o.compare == "":
		return cmdutil.Usage("--fail-if-worse requires --compare")
	case o.list && o.format == csvFormat:
		return cmdutil.Usage("--list cannot be used with -o csv; use -o table or -o json")
	}

	if o.compare == input.Stdin && o.groupFlags.Import == input.Stdin {
		return cmdutil.Usage("--compare and --import cannot both read standard input")
	}
	if err := o.groupFlags.check(cmd, &o.traits); err != nil {
		return err
	}

	if !o.list {
		read := append([]string{o.compare, o.groupFlags.Import, o.groupFlags.MemberTable}, o.workloads...)
		return input.CheckOutputs(slices.AppendSeq(read, maps.Values(o.groupFlags.Signals)), o.html, o.junit)
	}

	// --list runs nothing, so the flags of a run would have no effect.
	for _, name := range []string{
		"strategy", "seeds", "seed", "time", "assert", "strict", "junit", "html", "compare", "steps",
	} {
		if cmd.Flags().Changed(name) {
			return cmdutil.Usage("--list cannot be used with --%s", name)
		}
	}
	return nil
}

// noArguments rejects positional arguments, and shows the command with flags in
// their place.
func (o *options) noArguments(_ *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	const problem = "unexpected argument %q; select workloads with --workload and strategies with --strategy"
	line := slices.DeleteFunc(slices.Clone(o.io.Args), func(arg string) bool { return arg == "--" })
	left := len(args)
	for i := len(line) - 1; i >= 0 && left > 0; i-- {
		if line[i] != args[left-1] {
			continue
		}
		flag := o.flagFor(line[i])
		if flag == nil {
			break
		}
		line = slices.Replace(line, i, i+1, flag...)
		left--
	}
	if left > 0 {
		return cmdutil.Usage(problem+", and separate several with commas", args[0])
	}
	return cmdutil.Usage(problem+":%s", args[0], o.io.Suggest(line...))
}

// flagFor returns the flag and value that an argument stands for, or nil.
func (o *options) flagFor(arg string) []string {
	first, _, _ := strings.Cut(arg, ",")
	name, _, _ := strings.Cut(first, "?")
	name, _, _ = strings.Cut(name, ":")
	_, registered := strategy.Lookup(name)
	_, isKafkas := specs.Ours(name)
	if registered || isKafkas {
		return []string{"--strategy", arg}
	}
	if isFile(first) {
		_, err := rules.Load(first)
		if err == nil {
			return []string{"--strategy", "rules:" + arg}
		}
		return []string{"--workload", arg}
	}
	found, _ := o.find(bench.All(), first)
	if found == nil {
		return nil
	}
	return []string{"--workload", arg}
}
