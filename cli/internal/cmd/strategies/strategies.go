// Package strategies implements the strategies command, which lists the
// registered assignors.
package strategies

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/strategy"
)

// options holds the flags and arguments.
type options struct {
	io     *iostreams.Streams
	name   string // the strategy to describe; "" lists all strategies
	format output.Format
}

// NewCommand returns the command.
func NewCommand(io *iostreams.Streams) *cobra.Command {
	opts := &options{io: io}
	cmd := &cobra.Command{
		Use:   "strategies [NAME]",
		Short: "List the available strategies, or describe one",
		Long: `List the available strategies, or describe one strategy and its parameters.

Commands select a strategy with a specification (SPEC) of this form:

  NAME[:ARGUMENT][?PARAMETER=VALUE&...]

Every strategy accepts the parameter "cooperative", which turns on incremental
rebalancing.

` + specs.KafkaNamesHelp,
		Example: `  assignctl strategies
  assignctl strategies range-even
  assignctl strategies -o json`,
		Args: cobra.MaximumNArgs(1),
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			if len(args) > 0 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return specs.Completions(""), cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				opts.name = args[0]
			}
			return run(opts)
		},
	}

	output.AddFlag(cmd, &opts.format, output.Table, output.Wide, output.JSON, output.YAML)
	return cmd
}

// run lists all strategies, or describes the named one.
func run(opts *options) error {
	names := strategy.Names()
	if opts.name != "" {
		name := opts.name
		if i := strings.IndexAny(name, ":?"); i >= 0 {
			name = name[:i] // ignore a specification's argument and parameters
		}

		// An unregistered name may be Kafka's name for one of our strategies.
		// Otherwise Parse accepts it only if it names a model.
		if _, ok := strategy.Lookup(name); !ok {
			ours, ok := specs.Ours(name)
			name, _, _ = strings.Cut(cmp.Or(ours, name), "?")
			if !ok {
				if _, err := specs.Parse(name); err != nil {
					return err
				}
				if _, ok := specs.ClientModel(name); ok {
					return cmdutil.Usage("%s models another client's assignor, and has no parameters to list", name)
				}
				return cmdutil.Usage("%s models a broker's assignor, and has no parameters to list", name)
			}
		}
		names = []string{name}
	}

	list := make([]entry, len(names))
	for i, name := range names {
		list[i] = describe(name)
	}
	if opts.format.Structured() {
		doc, err := json.Marshal(map[string]any{"strategies": list})
		if err != nil {
			return err
		}
		return output.Print(opts.io.Out, opts.format, doc)
	}

	term := opts.io.TerminalFor(opts.format)
	var text []byte
	if opts.name != "" {
		text = appendOne(nil, &list[0], term)
	} else {
		text = appendAll(nil, list, term)
	}
	_, err := opts.io.Out.Write(text)
	return err
}
