// Package explain implements the explain command. It shows why a partition has
// its owner, and what would change if another member owned it.
package explain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/membername"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/doubt"
	"github.com/assignkit/assignkit/cli/internal/report/explanation"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// options holds the flags and arguments.
type options struct {
	source.Options

	strategy  string
	topic     string
	partition int32 // -1 if not given
	member    string
	step      int // -1 selects the last step
	full      bool
	format    output.Format
}

const long = `Explain why a strategy assigns a partition to its owner. The output shows the
eligible members, the partition's load, and the objective that decided the
owner.

The output also shows what would change if the partition moved to each other
member. --member asks why a particular member did not get the partition. It
refuses a name that several members share.

The group and its events come from the same sources as in 'assignctl simulate':
flags, a scenario, a running cluster (--brokers and --group), --import or a
trace. The command explains the last step, unless --step selects another step.
Step 0 is the start, before any event.

For a running or imported group, step 0 is its present assignment, and the
default strategy is its own. Give a rules file or a plugin with --strategy. If
its version is not the one that members report, the output begins with a doubt.
In a deploy with revisions, the output also says who waits for whom. An event
such as --join would change that decision of the leader, so the deploy is
ignored if you add events. simulate always ignores it.

The exit code is 1 if the strategy does not reproduce the present assignment
that it is to explain. 'simulate --explain' explains its rebalance instead.

Required ACLs for a live group: Describe on the group and on its topics. To use
measured load, also Describe on the group GROUP.assignkit-load. Nothing in the
cluster is changed.

"decided by" names what chose the owner:

  subscription  other members do not subscribe to the topic
  eligibility   the policy excludes other members
  together      the partition goes with others
  limit         members have reached their limit
  draining      draining members are the last choice
  balance       this owner evens out the members
  hosts         this owner evens out the hosts
  spread        this owner evens out the topic
  movement      a move was not needed
  tolerance     a move would gain too little
  max_moves     a move would exceed the limit on moves
  preference    the prefer rule or the function of Choose favours the owner
  racks         the owner's rack has a replica
  order         the sort order of members and partitions
  deploy        a stopping member waits for its successor or hands over to it,
                or all other candidates wait
  promise       an earlier cooperative round chose the owner
  dispute       two members claim the partition
  budget        the solver's budget ran out
  unknown       no reason was found

A constraint is the reason if it leaves only one member, or takes the partition
from its owner.

If a strategy does not report its reasons, the command infers them from the
group and the assignment. The output then says that the reasons are inferred.

`

const example = `  assignctl explain --topics orders=12 --members 3 --join 1 \
    --topic orders --partition 7
  assignctl explain deploy.yaml --topic orders --partition 7 \
    --member billing-1
  assignctl explain --brokers embedded --group billing \
    --topic orders --partition 7 -o json`

// NewCommand returns the command.
func NewCommand(io *iostreams.Streams) *cobra.Command {
	opts := &options{IO: io, KeepRoles: true}
	cmd := &cobra.Command{
		Use:     "explain --topic TOPIC --partition N [GROUP|SCENARIO.yaml|CASES.jsonl|-]",
		Short:   "Explain why a partition is assigned to its owner",
		Long:    long,
		Example: example,
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Take(cmd, args)
			if err := opts.check(cmd); err != nil {
				return err
			}
			return run(cmd.Context(), opts)
		},
		ValidArgsFunction: source.CompleteFile,
	}

	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&opts.topic, "topic", "", "the partition's `TOPIC`; give TOPIC:PARTITION to omit --partition")
	flags.Int32Var(&opts.partition, "partition", -1, "the partition's `NUMBER`, counted from 0")
	flags.StringVar(&opts.member, "member", "",
		"explain why `MEMBER` is not the owner; give "+membername.Help)
	flags.IntVar(&opts.step, "step", -1, "explain step `N`, 0 for the start (default the last)")
	// Keep the default of -1, which means "not given", out of the help text.
	flags.Lookup("partition").DefValue, flags.Lookup("step").DefValue = "0", "0"
	flags.StringVarP(&opts.strategy, "strategy", "s", "",
		"the strategy, as a `SPEC` (default: the scenario's first, else sticky)")
	opts.AddGroupFlags(cmd)
	opts.AddEventFlags(cmd)
	flags.BoolVar(&opts.full, "full", false, "show all members of large groups")
	output.AddFlag(cmd, &opts.format, output.Table, output.Wide, output.JSON, output.YAML)
	opts.AddClusterFlags(cmd)
	specs.CompleteFlag(cmd, "strategy", false)
	return cmd
}

// check rejects invalid flag combinations.
func (o *options) check(cmd *cobra.Command) error {
	numbered := cmd.Flags().Changed("partition")
	of, err := explanation.ParsePartition(o.topic)
	if err == nil && !numbered {
		o.topic = of.Topic
		o.partition = of.Partition
		numbered = true
	}
	switch {
	case o.Empty != "":
		return cmdutil.Usage("--%s is empty", o.Empty)
	case o.topic == "":
		return cmdutil.Usage("--topic is missing; give the partition's topic and number, such as " +
			"--topic orders --partition 3")
	case !numbered && strings.Contains(o.topic, ":"):
		return cmdutil.Usage("--topic %w", err)
	case !numbered:
		return cmdutil.Usage("--partition is missing; give a partition number of %s", output.Clean(o.topic))
	case o.partition < 0:
		return cmdutil.Usage("--partition %d: partitions are numbered from 0", o.partition)
	case cmd.Flags().Changed("step") && o.step < 0:
		return cmdutil.Usage("--step %d: steps are numbered from 0, the start", o.step)
	}
	return o.Check()
}

// run simulates the input with one strategy, and explains one partition's owner
// in the selected step.
func run(ctx context.Context, o *options) (err error) {
	defer o.Close()
	inputs, err := o.Load(ctx)
	if err != nil {
		return err
	}
	if len(inputs) > 1 {
		return fmt.Errorf("explain accepts only one case, but the input has %d", len(inputs))
	}
	loaded := &inputs[0]
	loaded.Name = "" // the doubts about a single case need no name
	if loaded.Origin != nil {
		group, err := loaded.Describe(ctx, false)
		if err != nil {
			return err
		}
		o.Say(o.IO.Name + ": " + group.String())
	}

	var doubts doubt.List
	usesModel := loaded.Origin != nil && loaded.Origin.Protocol != "" && o.strategy == ""
	if usesModel {
		o.strategy, _ = loaded.Model(ctx)
	}
	if usesModel && o.strategy == "" {
		doubts.Add("the group's strategy is " + loaded.Origin.Protocol + ", but this explains " + specs.Default +
			"; give the group's own with --strategy")
	}

	list, err := o.parse(loaded.Scenario)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, list.Close()) }()
	tested := list[0]
	o.MeasureRates(ctx, loaded, tested.Assignor)
	if usesModel {
		tested.Assignor = loaded.JoinersLast(tested.Assignor)
	}

	var account *explanation.Account
	runner := source.Runner{Doubts: &doubts, Note: func(string) {}} // an explanation has no notes
	err = runner.Run(ctx, loaded, tested, func(ctx context.Context, result *simulation.Result, _ []string) (err error) {
		account, err = o.explain(ctx, loaded, tested.Assignor, result, &doubts)
		return err
	})
	if err != nil {
		return err
	}

	if err := o.print(account, &doubts); err != nil {
		return err
	}
	return doubts.Finish(o.IO)
}

// parse parses one strategy: that of --strategy, or else the scenario's first,
// or else the default.
func (o *options) parse(scenario simulation.Scenario) (specs.List, error) {
	if o.strategy != "" {
		return specs.ParseList(o.IO, []string{o.strategy}, nil)
	}
	scenario.Strategies = scenario.Strategies[:min(1, len(scenario.Strategies))]
	return specs.ParseList(o.IO, nil, &scenario)
}

// explain explains the partition's owner in the selected step of a result.
func (o *options) explain(
	ctx context.Context, loaded *source.Case, assignor strategy.Assignor, result *simulation.Result, doubts *doubt.List,
) (*explanation.Account, error) {
	if o.step >= len(result.Steps) {
		return nil, cmdutil.Usage("--step %d: must be between 0 (the start) and %d", o.step, len(result.Steps)-1)
	}
	if o.step < 0 {
		o.step = len(result.Steps) - 1
	}
	account, err := explanation.Of(ctx, result, assignor, o.step,
		strategy.TopicPartition{Topic: o.topic, Partition: o.partition})
	if err != nil {
		return nil, err
	}
	if loaded.Origin != nil {
		if err := o.checkPresent(loaded, assignor, result, doubts); err != nil {
			return nil, err
		}
	}
	loaded.Roles(o.step).Explain(&account.Explanation)

	// Resolve --member among the input's members first. A simulated restart may
	// have changed the ID, so fall back to the members of the explained step.
	id, ambiguous := membername.One(o.member, loaded.Names())
	if id == "" || account.Ask(id) != nil {
		if err := account.Ask(o.member); err != nil {
			return nil, cmp.Or(ambiguous, err)
		}
	}
	return account, nil
}

func (o *options) print(account *explanation.Account, doubts *doubt.List) error {
	if o.format.Structured() {
		return output.PrintValue(o.IO.Out, o.format, struct {
			*explanation.Account
			Doubts []string `json:"doubts,omitempty"`
		}{account, doubts.All()})
	}
	v := explanation.View{Terminal: o.IO.Terminal(),
		Wide: o.format == output.Wide,
		Full: o.full, Steps: true}
	_, err := o.IO.Out.Write(account.Append(doubts.AppendHeadline(nil, v.Terminal), v))
	return err
}
