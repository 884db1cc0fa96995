package judge

import (
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Sum returns the metrics of several steps, as far as [Of] needs them. Move
// counts are sums, and the others are the worst of any step.
func Sum(steps []simulation.Step) *strategy.Metrics {
	var sum strategy.Metrics
	var own verdict.Total
	for i := range steps {
		m := &steps[i].Metrics
		if m.Members == 0 {
			continue
		}
		own.Add(m, steps[i].Rounds)
		if sum.Members == 0 {
			sum.Min = m.Min
		}
		if steps[i].Rounds > 0 {
			sum.VoluntaryMinimum += m.VoluntaryMinimum
		}
		sum.Excess += m.Excess
		sum.Members = max(sum.Members, m.Members)
		sum.Unassigned = max(sum.Unassigned, m.Unassigned)
		sum.Max = max(sum.Max, m.Max)
		sum.Min = min(sum.Min, m.Min)
		sum.Skew = max(sum.Skew, m.Skew)
		sum.Regret = max(sum.Regret, m.Regret)
		sum.RegretRatio = max(sum.RegretRatio, m.RegretRatio)
		sum.Bound = sum.Bound || m.Bound
	}
	sum.Policy = own.Metrics()
	return &sum
}

// OfSteps returns the verdict on several steps.
func OfSteps(steps []simulation.Step) Verdict {
	v := Of(Sum(steps))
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
func OfStep(s *simulation.Step) Verdict { return verdict.OfAssignment(&s.Metrics, &s.Assignment) }
