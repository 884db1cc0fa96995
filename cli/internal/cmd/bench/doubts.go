package bench

import (
	"slices"
	"strings"

	"github.com/assignkit/assignkit/bench"
	checks "github.com/assignkit/assignkit/cli/internal/report/verdict"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/simulation"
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
		text += ". --members takes --label, --racks and properties; signals of partitions need --import or --brokers"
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
