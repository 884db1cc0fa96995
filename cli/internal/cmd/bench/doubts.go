package bench

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	checks "github.com/assignkit/assignkit/cli/internal/report/verdict"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// doubtsOf returns all doubts about one run.
func (o *options) doubtsOf(r *bench.Result) (list []string) {
	var inputs strategyInputs
	if o.own != nil {
		inputs = o.own.inputs[r.Strategy]
	}

	if r.Total.Fallbacks > 0 {
		list = append(list, source.FallbackDoubt(r.Strategy))
	}
	if len(r.MissingInputs) > 0 && len(inputs.missing) == 0 { // or else inputs.doubts names them
		list = append(list, o.missingDoubt(r))
	}
	// Some generated groups cannot keep any unit, which is no fault of a policy.
	if n := r.Steps[len(r.Steps)-1].Metrics.Policy.Split; n > 0 && (o.own != nil || isFile(r.Workload)) {
		list = append(list, source.SplitDoubt(r.Strategy, n))
	}
	list = append(list, r.Doubts...)

	for _, text := range inputs.doubts {
		if !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	return list
}

// missingDoubt names the inputs that a run lacks, and says how to give them.
func (o *options) missingDoubt(r *bench.Result) string {
	text := source.MissingDoubt(r.Strategy, r.MissingInputs)
	switch {
	case slices.ContainsFunc(r.MissingInputs, isUndeclared):
		text += ". A live group measures no undeclared signal either; " + diagnose.DeclareAdvice
	case o.own != nil && o.own.Origin != nil:
	case o.own != nil:
		text += cmp.Or(source.SignalAdvice(r.MissingInputs), ". --members takes --label, --racks and properties")
	case !isFile(r.Workload):
		text += ". Generated workloads take --label, --racks and --topics; other inputs need a scenario or a trace"
	}
	return text
}

func isUndeclared(input string) bool { return strings.HasPrefix(input, diagnose.UndeclaredPrefix) }

// byWorkload merges the doubts or notes that several runs share.
type byWorkload struct {
	order     []string            // the first text with each key
	workloads map[string][]string // by [preview.DoubtKey]
}

// add adds those of one run. Runs arrive grouped by workload.
func (d *byWorkload) add(workload string, texts []string) {
	if d.workloads == nil {
		d.workloads = map[string][]string{}
	}
	for _, text := range texts {
		key := preview.DoubtKey(text)
		if d.workloads[key] == nil {
			d.order = append(d.order, text)
		}
		d.workloads[key] = slices.Compact(append(d.workloads[key], workload))
	}
}

func (d *byWorkload) texts() (list []string) {
	for _, text := range d.order {
		workloads := d.workloads[preview.DoubtKey(text)]
		list = append(list, firstOf(workloads)+": "+text)
	}
	return list
}

// subjectsOf looks for the subjects of assertions in a suite's workloads.
func subjectsOf(s *bench.Suite) *checks.Subjects {
	inputs := func(yield func(*simulation.Scenario) bool) {
		for _, w := range s.Workloads {
			q, err := w.New(s.First) // the workload's own run reports an error
			if err == nil && !yield(q.Scenario) {
				return
			}
		}
	}
	if len(s.Workloads) == 1 {
		return &checks.Subjects{}
	}
	return &checks.Subjects{Shared: s.Options.Assertions, Inputs: inputs}
}

// remarkOnGroup adds the notes and doubts that apply to all runs.
func (o *options) remarkOnGroup(suite *bench.Suite) {
	own := o.own
	if slices.ContainsFunc(own.Scenario.Group.Members, func(m strategy.Member) bool { return m.Draining }) {
		o.note("The group has draining members. Their replacements and copies drain too, in every workload.")
	}

	// The other remarks apply only to a live or imported group.
	if own.Origin == nil {
		return
	}

	// An inexact model is a doubt. As in simulate, it is only a note
	// if the user has named the strategies.
	inUse := strings.TrimPrefix(own.Origin.Protocol, "cooperative-")
	isTheGroups := func(s bench.Strategy) bool {
		return strings.TrimPrefix(s.Assignor.Name(), "cooperative-") == inUse
	}
	switch {
	case o.strategies == nil && (own.model == nil || own.model.Approximate):
		o.doubts.Add(own.accuracyNote())
	case own.model != nil || !slices.ContainsFunc(suite.Strategies, isTheGroups):
		o.note(own.accuracyNote())
	}

	o.note(own.AimNote(own.model))
	if own.Origin.BrokerAssigned {
		o.note("The broker assigns this group. Strategies other than uniform and broker-range need assignkit's " +
			"assignor on the brokers, or the classic protocol.")
	}

	if len(o.assertions) > 0 && own.model != nil && o.isOnlyForComparison(own.model.Spec) {
		o.note("Assertions are not checked for " + own.model.Spec + ", because --strategy does not name it.")
	}

	// LagDoubts reads a scenario's assertions, so a copy gets those of
	// --assert.
	asserted := own.Case
	asserted.Scenario.Assertions = o.assertions
	o.doubts.Add(asserted.LagDoubts()...)
}

// note adds a note on how to read the results, unless it is empty or known.
func (o *options) note(text string) {
	if text != "" && !slices.Contains(o.remarks, text) {
		o.remarks = append(o.remarks, text)
	}
}

// printNotes writes the verdict, the notes and the advice to standard
// error, for outputs that have no place for them.
func (o *options) printNotes(w writer) {
	if _, isTable := w.(*tables); isTable {
		return
	}
	_ = o.io.Out.Flush() // the writer keeps its error for the last flush

	var verdict string
	if o.own != nil {
		verdict, _ = o.own.results.ownVerdict()
	}
	for _, text := range slices.Concat([]string{verdict}, o.remarks) {
		if text != "" {
			source.Say(o.io, o.io.Name+": "+output.Clean(text))
		}
	}

	if verdict != "" {
		_, _ = o.io.Err.Write(report.AppendAdvice(nil, o.own.results.advice(), output.Terminal{Width: o.io.Width}))
	}
}

// strategyInputs describes what one strategy gets of the user's group.
type strategyInputs struct {
	record *groupRecord
	// Only for a real group: the inputs that the strategy lacks, and all doubts
	// about its inputs.
	missing, doubts []string
}

// examineInputs records what each strategy gets of the user's group. For a real
// group, it runs the initial assignment to find missing inputs and doubts.
func (o *options) examineInputs(ctx context.Context, suite *bench.Suite) error {
	own := o.own

	// A fixed seed makes the member IDs independent of --seed.
	sequence, err := own.workloads[0].New(0)
	if err != nil {
		return err
	}
	start := own.Case
	start.Scenario = simulation.Scenario{Group: sequence.Scenario.Group}

	own.inputs = map[string]strategyInputs{}
	for _, candidate := range suite.Strategies {
		inputs := strategyInputs{record: recordGroup(&start.Scenario.Group, candidate.Assignor)}
		inputs.record.Pods = own.description.Pods
		if own.Origin != nil {
			result, err := simulation.Run(ctx, &start.Scenario, candidate.Spec, candidate.Assignor)
			if err != nil {
				return err
			}
			inputs.missing, inputs.doubts = start.Doubts(ctx, candidate.Assignor, result)
			for _, text := range start.Notes(candidate.Assignor, result) {
				o.note(text)
			}

			// Assertions do not apply to a strategy that runs only because it
			// is the group's own.
			if !o.isOnlyForComparison(candidate.Spec) {
				asserted := start
				asserted.Scenario.Assertions = o.assertions
				inputs.doubts = append(inputs.doubts, asserted.IdleDoubts(ctx, candidate.Assignor, result)...)
			}
		}
		own.inputs[candidate.Spec] = inputs
	}
	return nil
}
