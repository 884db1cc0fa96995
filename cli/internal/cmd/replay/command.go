// Package replay implements the replay command. It runs a trace under other
// strategies and compares them with the recorded result. Unlike the simulate
// command, it prints no assignments, only each generation's cost and the
// totals.
package replay

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/input"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/doubt"
	"github.com/assignkit/assignkit/cli/internal/report/protocols"
	"github.com/assignkit/assignkit/cli/internal/report/verdict"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/simulation"
)

// options holds the flags and arguments.
type options struct {
	source.Options

	strategies []string
	doubts     doubt.List
	assertions []*simulation.Assertion
	junit      string // this and the next two fields are output paths; "" if not requested
	html       string
	save       string
	protocols  protocols.Options

	full   bool
	format output.Format
}

const long = `Replay a group's recorded rebalances under other strategies and compare them.

The input is a trace, written by consume --trace, consumer.Config.Trace or
history --save. Each strategy goes through the same recorded changes: joins,
leaves, and changes to member metadata or topics. The row "recorded" shows what
really happened, measured in the same way.

The table has each strategy's totals. -o wide adds more of them, and a step for
each generation in which something changed. A generation without changes counts
as another round of the previous step. To see the final assignment or to add
more events, use simulate --trace.

The row "recorded" is left out if you add events, or if an assignment is missing
or invalid. If a leader wrote no trace, its generation is missing, and the
changes appear in the next step. A closing member's own trace ends with that
member draining, and does not show that it left.

Changes to weights, leader racks, uptime or signals other than load do not
create a step. The first values apply until something else about the topic or
member changes.

Both commands read a trace of up to 1 GiB, with at most 40 million partitions
and 4 million members summed over all generations. simulate --import and bench
read up to 64 MiB.

--assert works as in simulate. It checks each strategy, but not the row
"recorded".

--anonymise replaces the names in the trace before the replay. --save writes the
anonymised trace to a file that you can share. Names keep their order, so range,
roundrobin and sticky produce the same assignments. Results can differ for
sticky?host=LABEL, and for rules and plugins that inspect names or labels.

` + protocols.Help + `
`

const example = `  assignctl replay rebalances.jsonl --strategy sticky,range-even
  assignctl replay rebalances.jsonl --strategy 'sticky?cooperative' \
    --assert 'moved.excess == 0' --html replay.html
  assignctl replay rebalances.jsonl --protocol eager,cooperative,handover
  assignctl replay rebalances.jsonl --anonymise --save shared.jsonl -o json`

// NewCommand returns the command.
func NewCommand(io *iostreams.Streams) *cobra.Command {
	opts := &options{IO: io}
	cmd := &cobra.Command{
		Use:     "replay TRACE.jsonl|- [GROUP]",
		Short:   "Replay recorded rebalances under other strategies",
		Long:    long + columns(),
		Example: example,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 {
				return cobra.ExactArgs(1)(cmd, args)
			}
			return cmdutil.GroupArgument(cmd, args[1:])
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Take(cmd, nil)
			opts.Trace = args[0]
			if err := opts.check(); err != nil {
				return err
			}
			return run(cmd.Context(), opts)
		},
		ValidArgsFunction: source.CompleteFile,
	}
	opts.addFlags(cmd)
	return cmd
}

func (o *options) addFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.FuncP("strategy", "s", "compare these strategies: `SPEC`,... (default sticky)",
		source.ListFlag(&o.strategies))
	flags.StringVarP(&o.Group, "group", "g", "", "the `NAME` of the group, if the trace has several")
	flags.StringVar(&o.Weights, "weights", "",
		"weight partitions by `lag|none`; lag is used only where the trace recorded it (default lag)")
	o.protocols.AddFlags(cmd)
	flags.BoolVar(&o.Anonymise, "anonymise", false,
		"replace the names of the group, its members, topics, racks and labels")
	flags.StringVar(&o.save, "save", "", "with --anonymise: write the anonymised trace to `FILE`")
	flags.Func("assert", "exit with 3 unless `EXPR`, such as 'moved.excess == 0', is true after every step",
		verdict.AssertFlag(&o.assertions))
	o.doubts.AddFlag(cmd)
	flags.StringVar(&o.junit, "junit", "", "write assertion results to `FILE` as JUnit XML")
	flags.StringVar(&o.html, "html", "", "write an HTML report with charts and tables of all steps to `FILE`")
	flags.BoolVar(&o.full, "full", false, "show every step, also of a long trace")
	output.AddFlag(cmd, &o.format, output.Table, output.Wide, output.JSON, output.YAML)
	_ = cmd.RegisterFlagCompletionFunc("weights",
		cobra.FixedCompletions([]string{"lag", "none"}, cobra.ShellCompDirectiveNoFileComp))
	specs.CompleteFlag(cmd, "strategy", true)
}

// check rejects conflicting flags.
func (o *options) check() error {
	switch {
	case o.Empty != "" || o.Trace == "":
		return o.Check()
	case o.html == "-":
		return cmdutil.Usage("--html needs a file name; it cannot write to standard output")
	case o.save == "-" || o.save != "" && !o.Anonymise:
		return cmdutil.Usage("--save requires --anonymise and a file name")
	case o.junit != "" && len(o.assertions) == 0 && !o.doubts.Strict():
		return cmdutil.Usage("--junit requires at least one assertion; add one with --assert")
	}
	return cmp.Or(o.protocols.Check(false, false), o.Check(),
		input.CheckOutputs([]string{o.Trace}, o.save, o.html, o.junit))
}
