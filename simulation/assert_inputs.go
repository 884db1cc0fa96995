package simulation

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/group/diagnose"
	"github.com/assignkit/assignkit/strategy"
)

// A figureInput is optional data without which some figures are always 0.
type figureInput struct {
	paths   []string // the figures, as assertions read them
	has     func(*strategy.Group) bool
	absence string
}

var figureInputs = []figureInput{
	{[]string{"partitions.lag"}, hasLag, "no topic has lag"},
	{[]string{"rack_misses"}, hasInput(strategy.InputRacks), "no topic has racks"},
	{[]string{"leader_rack_misses"}, hasInput(strategy.InputLeaderRacks), "no topic has leader racks"},
	{[]string{"rack_misses", "leader_rack_misses"}, hasInput(strategy.InputMemberRack), "no member has a rack"},
}

func hasInput(name string) func(*strategy.Group) bool {
	return func(g *strategy.Group) bool { return diagnose.Has(g, name) }
}

// hasLag differs from [diagnose.Has], which accepts weights in place of lag.
func hasLag(g *strategy.Group) bool {
	return slices.ContainsFunc(g.Topics, func(t strategy.Topic) bool { return len(t.Signals[strategy.SignalLag]) > 0 })
}

// unmeasuredFigures returns an error for each figure whose input no step has,
// by path.
func unmeasuredFigures(r *Result) map[string]error {
	errs := map[string]error{}
	for _, input := range figureInputs {
		has := func(s Step) bool { return len(s.Group.Members) > 0 && s.Metrics.Partitions > 0 && input.has(s.Group) }
		if slices.ContainsFunc(r.Steps, has) {
			continue
		}
		for _, path := range input.paths {
			errs[path] = fmt.Errorf("%s has no value: %s at any step", path, input.absence)
		}
	}
	// A Result that the caller built may have figures without their inputs.
	for i := range r.Steps {
		if r.Steps[i].Metrics.RackMisses > 0 {
			delete(errs, "rack_misses")
		}
		if r.Steps[i].Metrics.LeaderRackMisses > 0 {
			delete(errs, "leader_rack_misses")
		}
	}
	return errs
}
