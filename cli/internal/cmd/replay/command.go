// Package replay is the command that has what happened to a group happen again under other strategies, and sets what they do beside what was
// recorded. It differs from simulate in what it looks at: not who has what, but what each generation costs, and all together.
package replay

import (
	"cmp"
	"slices"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/input"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/protocols"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/simulation"
)

const defaultStrategy = "sticky"

// options is what the command line says.
type options struct {
	source.Options

	strategies []string
	assertions []*simulation.Assertion
	junit      string // files, "" for none
	html       string
	save       string
	protocols  protocols.Options

	full   bool
	format output.Format
}

const long = `Have what happened to a group happen again under other strategies, and compare.

A trace is what members of a group have recorded of its rebalances, with
consume --trace or consumer.Config.Trace, or what history --save has written.
Who left, joined or said something else about itself in each generation, and
what became of topics, happens again under each strategy; "recorded" is what
really happened, measured in the same way. There is a row for each generation in
which something changed, and one for all together, in brackets against what was
recorded.

A generation in which nothing changed is a further round of the one before it.
simulate --trace shows in addition who has what in the end, and can have
further things happen.

--assert is as in simulate, about each strategy and not about what was recorded.

--anonymise replaces the names in the trace before anything is made of it, and
--save writes that trace, to be passed on.

` + protocols.Help + `
`

const example = `  assignctl replay rebalances.jsonl --strategy sticky,range
  assignctl replay rebalances.jsonl --strategy 'sticky?cooperative' \
    --assert 'moved.excess == 0' --html replay.html
  assignctl replay rebalances.jsonl --protocol eager,cooperative,handover
  assignctl replay rebalances.jsonl --anonymise --save shared.jsonl -o json`

// NewCommand returns the command.
func NewCommand(io *iostreams.Streams) *cobra.Command {
	opts := &options{Options: source.Options{IO: io}}
	cmd := &cobra.Command{
		Use:     "replay TRACE.jsonl|- [GROUP]",
		Short:   "Show what other strategies would have made of what happened",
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
	flags.FuncP("strategy", "s", "strategies to compare: `SPEC`,... (default sticky)", o.addStrategies)
	flags.StringVarP(&o.Group, "group", "g", "", "the `NAME` of the group, if there are several in the trace")
	flags.StringVar(&o.Weights, "weights", "", "partitions weigh their `lag|none`, where it is recorded (default lag)")
	o.protocols.AddFlags(cmd)
	flags.BoolVar(&o.Anonymise, "anonymise", false, "replace the names of the group, its members, topics, racks and labels")
	flags.StringVar(&o.save, "save", "", "with --anonymise: write the trace without names to `FILE`")
	flags.Func("assert", "what has to be so after each step: `EXPR`, such as 'moved.excess == 0'; else exit code 3", o.addAssertion)
	flags.StringVar(&o.junit, "junit", "", "write what was asserted to `FILE`, as JUnit XML")
	flags.StringVar(&o.html, "html", "", "write charts and tables of all steps to `FILE`, as a page for a browser")
	flags.BoolVar(&o.full, "full", false, "show all of many steps")
	output.AddFlag(cmd, &o.format, output.Table, output.Wide, output.JSON, output.YAML)
	_ = cmd.RegisterFlagCompletionFunc("weights", cobra.FixedCompletions([]string{"lag", "none"}, cobra.ShellCompDirectiveNoFileComp))
	specs.CompleteFlag(cmd, "strategy", true)
}

func (o *options) addStrategies(text string) error {
	specs, err := source.List(text)
	for _, spec := range specs {
		if !slices.Contains(o.strategies, spec) {
			o.strategies = append(o.strategies, spec)
		}
	}
	return err
}

func (o *options) addAssertion(text string) error {
	a, err := simulation.ParseAssertion(text)
	if err == nil {
		o.assertions = append(o.assertions, a)
	}
	return err
}

// check refuses what contradicts itself.
func (o *options) check() error {
	switch {
	case o.Empty != "" || o.Trace == "":
		return o.Check()
	case o.html == "-":
		return cmdutil.Usage("--html takes the name of a file; what is printed has the tables")
	case o.save == "-" || o.save != "" && !o.Anonymise:
		return cmdutil.Usage("--save takes the name of a file for the trace that --anonymise makes")
	case o.junit != "" && len(o.assertions) == 0:
		return cmdutil.Usage("--junit reports on assertions, and there are none: --assert adds one")
	}
	return cmp.Or(o.protocols.Check(false), o.Check(), input.CheckOutputs([]string{o.Trace}, o.save, o.html, o.junit))
}
