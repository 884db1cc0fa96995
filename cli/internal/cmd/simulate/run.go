package simulate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/report/description"
	"github.com/assignkit/assignkit/cli/internal/report/doubt"
	"github.com/assignkit/assignkit/cli/internal/report/protocols"
	"github.com/assignkit/assignkit/cli/internal/report/verdict"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A runner simulates each input scenario (a [source.Case]) with every strategy
// being compared.
type runner struct {
	parsed     specs.List // all that must be closed, even if left out of the comparison
	strategies []candidate
	simulator  source.Runner
	verdicts   verdict.Verdicts
	doubts     *doubt.List
	question   question
	protocols  *protocols.Options
	htmlReport htmlReport
	full       bool // run even large deploys with revisions, and large previews in other orders

	// group is nil if the group is neither real nor has pods. The user has then
	// typed all that there is to say.
	group *description.Group
	// advises is set if sticky runs as the alternative to a real group's strategy.
	advises bool
	advice  []clients.Advice

	counts bool     // for a real group, tables show partition counts and ignore lag weights
	notes  []string // how to read the preview
	// hidesLoser says that sticky is shown only if it beats the group's strategy.
	hidesLoser bool
	// standsIn says that sticky takes the place of a real group's strategy.
	standsIn bool
	// rejections names the edits that a real group's leader would reject.
	rejections []string

	say func(note string) // prints a note at once; set only for JSON and YAML
}

// note adds a note, unless it is empty or a duplicate.
func (r *runner) note(text string) {
	if text == "" || slices.Contains(r.notes, text) {
		return
	}
	r.notes = append(r.notes, text)
	if r.say != nil {
		r.say(text)
	}
}

// A candidate is a strategy to compare, with its specification.
type candidate struct {
	specs.Strategy
	own      *source.OwnStrategy // nil unless the candidate models a real group's current strategy
	rejected string              // why a real group's leader would reject it as an edit, or ""

	// unplaced is the assignor without [source.Case.JoinersLast], or nil if it has none.
	unplaced strategy.Assignor
}

// plain returns the assignor that goes by the members' own IDs.
func (c *candidate) plain() strategy.Assignor { return cmp.Or(c.unplaced, c.Assignor) }

// checkSize rejects a simulation whose results would take too much memory.
func (r *runner) checkSize(inputs []source.Case) error {
	total := int64(0)
	for i := range inputs {
		size, err := inputs[i].Scenario.Size()
		if err != nil {
			return fmt.Errorf("%s%w", source.Prefix(inputs[i].Name), err)
		}
		results := len(r.strategies)
		if inputs[i].Recorded != nil {
			results++
		}
		total += size * int64(results)
		if total > simulation.MaxSize {
			return fmt.Errorf("%ssimulation too large: partitions times steps times strategies exceeds %d; use fewer "+
				"strategies or steps",
				source.Prefix(inputs[i].Name), simulation.MaxSize)
		}
	}
	return nil
}

// candidateOf returns the candidate that produced a result. It returns the zero
// value for a recorded result.
func (r *runner) candidateOf(result *simulation.Result) candidate {
	for _, c := range r.strategies {
		if c.Spec == result.Strategy {
			return c
		}
	}
	return candidate{}
}

// run loads the cases, sets up the strategies and runs the selected mode.
func run(ctx context.Context, o *options) (err error) {
	defer o.Close()
	inputs, err := o.Load(ctx)
	if err != nil {
		return err
	}

	// --assert and --crash apply to every case. Clip makes append copy the list.
	for i := range inputs {
		scenario := &inputs[i].Scenario
		scenario.NoDrain = scenario.NoDrain || o.protocols.Crash
		scenario.Assertions = append(slices.Clip(scenario.Assertions), o.assertions...)
	}

	parsed, err := specs.ParseList(o.IO, o.strategies, &inputs[0].Scenario)
	if err != nil {
		return err
	}
	sim := &runner{parsed: parsed}
	defer func() { err = errors.Join(err, sim.parsed.Close()) }()
	o.MeasureRates(ctx, &inputs[0], parsed.Assignors()...)

	for _, s := range parsed {
		sim.strategies = append(sim.strategies, candidate{Strategy: s})
	}
	sim.simulator = source.Runner{Doubts: &o.doubts, Note: sim.note}
	sim.question = o.question
	sim.protocols = &o.protocols
	sim.full = o.full
	sim.doubts = &o.doubts
	sim.verdicts = verdict.Verdicts{Keep: o.junit != "", Doubts: &o.doubts, Subjects: o.subjectsIn(inputs),
		Note: sim.note}
	if o.format.Structured() {
		sim.say = func(note string) { o.Say(o.IO.Name + ": " + note) }
	}
	if err := o.describeGroup(ctx, sim, inputs); err != nil {
		return err
	}
	if inputs[0].Origin != nil {
		if err := o.prepareReal(ctx, sim, &inputs[0]); err != nil {
			return err
		}
	}

	if err := o.runMode(ctx, sim, inputs); err != nil {
		return err
	}
	doubtErr := o.doubts.Finish(o.IO)
	return errors.Join(doubtErr, sim.verdicts.Err())
}

// describeGroup works out the description of a single case's group.
func (o *options) describeGroup(ctx context.Context, r *runner, inputs []source.Case) (err error) {
	input := &inputs[0]
	if len(inputs) > 1 || input.Origin == nil && !input.HasPods() {
		return nil
	}

	r.group, err = input.Describe(ctx, false)
	if err == nil && input.Origin != nil && r.say != nil {
		r.say(r.group.String())
	}
	return err
}

// runMode runs and prints what the flags ask for.
func (o *options) runMode(ctx context.Context, r *runner, inputs []source.Case) error {
	if (o.whatIf.asked() || o.failover) && len(inputs[0].Scenario.Assertions) > 0 {
		o.doubts.Add("the scenario's assertions are not checked with --what-if or --failover")
	}
	if o.whatIf.asked() {
		return o.runWhatIf(ctx, r, inputs)
	}
	if err := r.checkSize(inputs); err != nil {
		return err
	}
	if o.failover {
		return o.runFailover(ctx, r, inputs)
	}
	r.htmlReport.wanted = o.html != ""
	r.htmlReport.cases = len(inputs)
	if r.verdicts.Keep && !o.doubts.Strict() &&
		!slices.ContainsFunc(inputs, func(s source.Case) bool { return len(s.Scenario.Assertions) > 0 }) {
		return cmdutil.Usage("--junit requires at least one assertion; add one with --assert")
	}
	return o.print(ctx, r, inputs)
}

// print runs all cases and prints the results. It writes the --junit and --html
// files first, and prints nothing if that fails.
func (o *options) print(ctx context.Context, r *runner, inputs []source.Case) error {
	if o.format.Structured() {
		return o.printJSON(ctx, r, inputs)
	}
	var text []byte
	for i := range inputs {
		cases, err := r.run(ctx, &inputs[i])
		if err == nil {
			cases, err = r.shown(cases)
		}
		if err != nil {
			return err
		}
		if i > 0 {
			text = append(text, '\n')
		}
		text = o.appendReport(text, cases)
	}
	if err := o.finish(ctx, r); err != nil {
		return err
	}
	return o.printText(r, text)
}

// finish writes the --junit and --html files, unless ctx has ended.
func (o *options) finish(ctx context.Context, r *runner) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if o.junit != "" {
		if err := r.verdicts.Write(o.junit, "assignctl simulate"); err != nil {
			return err
		}
	}
	if o.html == "" {
		return nil
	}
	return o.writeHTML(r)
}

func (o *options) runWhatIf(ctx context.Context, r *runner, inputs []source.Case) error {
	if len(inputs) > 1 {
		return fmt.Errorf("--what-if accepts only one case, but the input has %d", len(inputs))
	}
	list, err := r.whatIf(ctx, &inputs[0], o.whatIf)
	if err != nil {
		return err
	}
	r.noteWhatIf(&inputs[0])
	if o.format.Structured() {
		return o.printDocument(r, "results", list)
	}
	text := appendRejections(nil, r.rejections, o.IO.Terminal())
	text = appendWhatIf(text, forTable(list, r.parsed.Labels()), o.IO.Terminal())
	return o.printText(r, text)
}
