package judge

import (
	"slices"

	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Sum returns the metrics of several steps; see [verdict.Total].
func Sum(steps []simulation.Step) *strategy.Metrics {
	var total verdict.Total
	for i := range steps {
		total.Add(&steps[i].Metrics, steps[i].Rounds)
	}
	sum := total.Metrics()
	return &sum
}

// OfSteps returns the verdict on several steps.
func OfSteps(steps []simulation.Step) verdict.Verdict {
	v := verdict.Of(Sum(steps))
	v.Unassigned = 0
	for i := range steps {
		step := OfStep(&steps[i])
		v.Unassigned = max(v.Unassigned, step.Unassigned)
		v.Withheld = max(v.Withheld, step.Withheld)
	}
	return v
}

// OfStep returns the verdict on a step. A recorded step ends with withheld
// partitions if the group changed, or the trace ended, between two rounds.
func OfStep(s *simulation.Step) verdict.Verdict {
	return verdict.OfAssignment(&s.Metrics, &s.Assignment)
}

// Unweighted returns a copy of a group whose partitions all count the same. It
// shares the members with g.
func Unweighted(g *strategy.Group) *strategy.Group {
	counted := *g
	counted.Topics = slices.Clone(g.Topics)
	for i := range counted.Topics {
		counted.Topics[i].Weights = nil
	}
	return &counted
}
