// Package assign implements the assign command. It prints an assignment for
// each input line, so that other programs can call an assignor.
package assign

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/input"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/membertable"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/format/groupjson"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// options holds the flags and arguments.
type options struct {
	io          *iostreams.Streams
	files       []string // the input files; there is always at least one
	strategy    string
	cooperative bool
	memberTable string
	format      output.Format
}

// NewCommand returns the command.
func NewCommand(io *iostreams.Streams) *cobra.Command {
	opts := &options{io: io}
	cmd := &cobra.Command{
		Use:   "assign --strategy SPEC [FILE|-]...",
		Short: "Compute assignments for groups given as JSON lines",
		Long: `Read groups as JSON, one per line. Print each group's assignment as soon as its
line is read. Every assignment is validated.

The exit code is 1 if a group or its assignment is invalid. The output line then
holds the error instead. An assignment that breaks the strategy's own
constraints gets a warning. A line of more than 256 MiB ends the command.

An input line looks like this:

  {"topics": {"orders": 12}, "members": [{"id": "a", "topics": ["orders"]}]}

A member can also have these fields: owned (partition numbers, keyed by topic),
generation, instance, rack, capacity, labels, uptime (seconds) and signals
(numbers, keyed by name).

A group can also have these fields: racks, weights and leader_racks (each keyed
by topic), and signals (keyed by name, then by topic).

A member without topics subscribes to nothing. Unknown fields are ignored.
Unknown topics, likely misspellings and groups without any subscription cause a
warning.

An output line is one of:

  {"assignment": {"a": {"orders": [0, 1]}}, "unassigned": {}}
  {"error": "..."}`,
		Example: `  echo '{"topics": {"t": 3}, "members": [{"id": "a", "topics": ["t"]}]}' | \
    assignctl assign --strategy sticky
  assignctl assign --strategy range-even groups.jsonl
  assignctl assign --strategy sticky --cooperative < groups.jsonl`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if opts.strategy == "" {
				return cmdutil.Usage("--strategy is missing; see '%s strategies'", io.Name)
			}
			opts.files = args
			if len(args) == 0 {
				opts.files = []string{input.Stdin}
			}
			return run(cmd.Context(), opts)
		},
	}

	cmd.Flags().StringVarP(&opts.strategy, "strategy", "s", "",
		"the strategy, as a `SPEC` such as sticky or range?wire=chunks")
	cmd.Flags().BoolVar(&opts.cooperative, "cooperative", false,
		"withhold partitions that another member still owns, as cooperative rebalancing does")
	membertable.AddFlag(cmd, &opts.memberTable)
	output.AddFlag(cmd, &opts.format, output.JSON, output.Table, output.Wide, output.YAML)
	specs.CompleteFlag(cmd, "strategy", false)
	return cmd
}

func run(ctx context.Context, opts *options) (err error) {
	if err := input.CheckFiles(opts.files); err != nil {
		return err
	}
	table, err := membertable.Open(opts.memberTable)
	if err != nil {
		return err
	}

	assignor, err := specs.Parse(opts.strategy)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, strategy.Close(assignor)) }()
	specs.Attend(opts.io, assignor)
	if opts.cooperative {
		assignor = strategy.Cooperative(assignor)
	}

	// Without a hint, a command that waits for typed input seems to hang.
	if opts.io.InTerminal && slices.Contains(opts.files, input.Stdin) {
		fmt.Fprintf(opts.io.Err, "%s: reading groups from the terminal, one JSON object per line\n", opts.io.Name)
	}

	assigner := &lineAssigner{
		opts: opts, assignor: assignor, warner: output.Warner{Name: opts.io.Name, To: opts.io.Err},
	}
	assigner.members = table.Table
	ctx = guard.ForStrategy(ctx, opts.strategy)
	for _, file := range opts.files {
		if err := assigner.file(ctx, file); err != nil {
			return err
		}
	}

	if assigner.failed > 0 {
		return fmt.Errorf("%d of %s failed; see the errors in the output",
			assigner.failed, words.Count(assigner.answered, "group"))
	}
	return nil
}

// A lineAssigner prints an assignment or an error for each input line.
type lineAssigner struct {
	opts             *options
	assignor         strategy.Assignor
	members          *membertable.Table
	warner           output.Warner
	inputs           diagnose.Inputs
	answered, failed int
	line             []byte // reused buffer
}

func (w *lineAssigner) file(ctx context.Context, name string) error {
	src, err := input.Open(name, w.opts.io.In)
	if err != nil {
		return err
	}
	defer func() { _ = src.Close() }()                              // the file was only read
	lines := input.NewObjects(input.Until(ctx, src), input.MaxLine) // an interrupt must end a blocked read
	lines.Interactive = src.Size < 0
	for {
		if lines.Idle() {
			if err := w.opts.io.Out.Flush(); err != nil { // the caller may be waiting for the output
				return err
			}
		}
		line, err := lines.Next()
		where := fmt.Sprintf("%s:%d", output.Clean(src.Name), lines.Number)
		_, tooLong := errors.AsType[*input.LongLineError](err)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case tooLong: // the caller still gets a response to this line
			answerErr := w.answer(ctx, where, nil, err)
			return errors.Join(answerErr, fmt.Errorf("%s: %w, so the rest is not read", where, err))
		case err != nil:
			return fmt.Errorf("%s: %w", src.Name, err)
		}
		if err := w.answer(ctx, where, line, nil); err != nil {
			return err
		}
	}
}

// answer writes the assignment or the error for one input line.
func (w *lineAssigner) answer(ctx context.Context, where string, line []byte, problem error) error {
	var answer strategy.Assignment
	if problem == nil {
		// Earlier answers must still be flushed if the assignor is stuck.
		ctx := guard.At(ctx, where)
		answer, problem = guard.Await(ctx, func() (strategy.Assignment, error) { return w.assign(ctx, where, line) })
	}
	if ctx.Err() != nil {
		return ctx.Err() // report an interrupt once, not as a failure to assign this group
	}
	w.answered++
	if problem != nil {
		w.failed++
		w.line = groupjson.AppendError(w.line[:0], problem)
	} else {
		w.line = groupjson.AppendAnswer(w.line[:0], &answer)
	}
	var err error
	switch w.opts.format {
	case output.Table, output.Wide:
		_, err = w.opts.io.Out.Write(w.table(where, &answer, problem))
	case output.YAML:
		_, err = io.WriteString(w.opts.io.Out, "---\n")
		if err == nil {
			err = output.Print(w.opts.io.Out, output.YAML, w.line)
		}
	default:
		w.line = append(w.line, '\n')
		_, err = w.opts.io.Out.Write(w.line)
	}
	return err
}

// assign decodes a group, runs the assignor and validates the assignment. If
// the assignor panics, assign returns an error, so later groups still run.
func (w *lineAssigner) assign(ctx context.Context, where string, line []byte) (answer strategy.Assignment, err error) {
	group, warnings, err := groupjson.Inspect(line)
	if err != nil {
		return strategy.Assignment{}, err
	}

	if warning := w.members.Unmatched(group.Members); warning != "" {
		warnings = append(warnings, warning)
	}
	w.warner.Warn(where, warnings)
	w.members.ApplyAll(group.Members)

	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%s panicked: %v", w.opts.strategy, r)
		}
	}()

	// Warn of inputs that the strategy reads but this group lacks, and of
	// signals that it uses without declaring them.
	missing := w.inputs.Missing(diagnose.Absent(diagnose.Reads(w.assignor), group), group)
	if len(missing) > 0 {
		w.warner.Warn(where, []string{diagnose.MissingWarning(missing)})
	}
	for _, name := range preview.Undeclared(ctx, w.assignor, group) {
		warning := "a live group would lack the " + diagnose.UndeclaredPrefix + name + "; " + diagnose.DeclareAdvice
		w.warner.Warn(where, []string{warning})
	}

	answer, err = w.callAssign(ctx, group)
	if err != nil {
		return strategy.Assignment{}, err
	}
	table, err := strategy.Tabulate(group)
	if err != nil {
		return strategy.Assignment{}, err
	}
	err = table.Validate(&answer, strategy.ProtocolOf(w.assignor))
	if err != nil {
		return strategy.Assignment{}, err
	}

	// The assignment is valid, so a broken constraint is only a warning.
	err = w.checkConstraints(ctx, table, &answer)
	if err != nil && ctx.Err() == nil {
		w.warner.Warn(where, []string{err.Error()})
	}
	return answer, nil
}

// callAssign calls the assignor under [guard.Watch].
func (w *lineAssigner) callAssign(ctx context.Context, group *strategy.Group) (strategy.Assignment, error) {
	stop := guard.Watch(ctx, "Assign")
	defer stop()
	return w.assignor.Assign(ctx, group)
}

// checkConstraints checks an assignment against the assignor's own constraints,
// unless the assignor keeps them by construction.
func (w *lineAssigner) checkConstraints(ctx context.Context, t *strategy.Table, a *strategy.Assignment) error {
	if call.TraitsOf(strategy.ConstrainerOf(w.assignor)).KeepsConstraints {
		return nil
	}

	stop := guard.Watch(ctx, "Constraints")
	defer stop()
	c, err := strategy.ConstraintsOf(ctx, w.assignor, t)
	if err != nil {
		return fmt.Errorf("reading the assignor's constraints failed: %w", err)
	}
	err = t.ValidateConstraints(a, c)
	if err != nil {
		return fmt.Errorf("the assignor breaks its own constraints: %w", err)
	}
	return nil
}

// table formats one assignment as a table.
func (w *lineAssigner) table(where string, answer *strategy.Assignment, problem error) []byte {
	term := w.opts.io.TerminalFor(w.opts.format)
	var text []byte
	if w.answered > 1 {
		text = append(text, '\n')
	}
	text = term.Append(text, output.Bold, where)
	if problem != nil {
		text = append(text, ": "...)
		text = term.Append(text, output.Bad, output.Clean(problem.Error()))
		return append(text, '\n')
	}
	text = append(text, '\n')

	ids := slices.SortedFunc(maps.Keys(answer.Members), words.CompareNatural)
	names := output.ShortNames(ids, term.Width)
	if w.opts.format == output.Wide {
		names = output.FullNames()
	}

	grid := output.Grid{Columns: []output.Column{
		{Title: "MEMBER"}, {Title: "#PARTITIONS", Right: true}, {Title: "ASSIGNMENT", Fold: true},
	}}
	for _, id := range ids {
		grid.Row(output.Cell{Text: names.Show(id)}, output.Cell{Text: strconv.Itoa(answer.Count(id))},
			output.Cell{Text: output.Partitions("", answer.Members[id])})
	}
	for _, u := range answer.Unassigned {
		grid.Row(output.Unknown(),
			output.Cell{Text: report.Reason(u), Style: output.Changed},
			output.Cell{Text: output.Clean(u.Topic) + ":" + strconv.Itoa(int(u.Partition))})
	}
	return grid.Append(text, term)
}
