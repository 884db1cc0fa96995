package judge

import (
	"slices"

	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Sum returns the metrics of several steps; see [verdict.Total].
func Sum(steps []simulation.Step) *strategy.Metrics { return new(totalOf(steps).Metrics()) }

// OfSteps returns the verdict on several steps.
func OfSteps(steps []simulation.Step) verdict.Verdict { return totalOf(steps).Verdict() }

func totalOf(steps []simulation.Step) *verdict.Total {
	var total verdict.Total
	for i := range steps {
		s := &steps[i]
		v := OfStep(s)
		total.Add(verdict.Step{Metrics: &s.Metrics, Rounds: s.Rounds, Withheld: v.Withheld, Intended: v.Intended})
	}
	return &total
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
