package simulate

import (
	"slices"

	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// In a live or imported group, each partition is weighted by its lag. JSON
// output and assertions use those weights. Table output ignores the weights and
// counts partitions, as Kafka's strategies do. It shows lag in separate
// columns.

// byCounts returns r with its metrics recomputed from partition counts,
// ignoring weights.
func byCounts(r *simulation.Result) (*simulation.Result, error) {
	if !hasWeights(r) {
		return r, nil
	}
	counted := r.Map(dropWeights)
	for i, s := range counted.Expand(simulation.Owners) {
		m, err := strategy.Measure(s.Group, &s.Assignment)
		if err != nil {
			return nil, err
		}
		// Copy Forced and Placed from the simulation. They depend on which
		// partitions belonged to members that left, so they cannot be
		// recomputed here.
		m.Forced, m.Placed = s.Metrics.Forced, s.Metrics.Placed
		m.Policy = s.Metrics.Policy
		counted.Steps[i].Metrics = m
	}
	return counted, nil
}

func dropWeights(s *simulation.Step) { s.Group = judge.Unweighted(s.Group) }

func hasWeights(r *simulation.Result) bool {
	return slices.ContainsFunc(r.Steps[0].Group.Topics, func(t strategy.Topic) bool { return t.Weights != nil })
}
