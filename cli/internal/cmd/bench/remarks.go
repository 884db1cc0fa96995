package bench

import (
	"context"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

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
