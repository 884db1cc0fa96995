package strategy

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/balance/weighted"
)

// MeasureFor is like [Table.Measure], and also fills in [Metrics.Policy] for
// the assignor that made the assignment. It asks the assignor for its
// [Constraints] and its [Balance]. A panic is returned as an error.
func (t *Table) MeasureFor(ctx context.Context, a Assignor, answer *Assignment) (m Metrics, err error) {
	defer Recover(&err)
	answer = cmp.Or(answer, &Assignment{})
	m, err = t.Measure(answer)
	if err != nil || m.Members == 0 {
		return m, err
	}
	c, err := ConstraintsOf(ctx, a, t)
	if err != nil {
		return m, fmt.Errorf("the constraints of %s: %w", a.Name(), err)
	}
	b := balanceOf(ctx, a, t)
	switch {
	case !b.fits(t):
		return m, fmt.Errorf("the Balance of %s needs a weight for each partition and a capacity for each member, "+
			"within 0..%v", a.Name(), MaxWeight)
	case !c.IsZero() || b.Weights != nil || b.Capacities != nil || b.Of == BalancesTopics:
		m.Policy, err = t.measureWithin(answer, c, &b)
	case t.hasWeights():
		var counted Metrics
		counted, err = t.measure(answer, false)
		m.Policy = counted.asPolicy()
	case b.Of == BalancesPartitions && !b.Gradual:
		return m, nil
	default:
		m.Policy = m.asPolicy()
	}
	m.Policy.Balances = b.Of
	m.Policy.Excess = max(0, m.Voluntary-m.Policy.VoluntaryMinimum)
	// An assignor that follows measured load aims to keep up, not to be even.
	if b.Of == BalancesUnknown || b.Of == BalancesLoad || b.Gradual && m.Policy.Regret > 0 {
		m.Policy.Known = false
		m.Policy.Bound = true
	}
	return m, err
}

func (m *Metrics) asPolicy() PolicyMetrics {
	return PolicyMetrics{
		Max: m.Max, Min: m.Min, Skew: m.Skew, Known: !m.Bound, Regret: m.Regret, RegretRatio: m.RegretRatio,
		VoluntaryMinimum: m.VoluntaryMinimum, Bound: m.Bound,
	}
}

func (t *Table) measureWithin(a *Assignment, c Constraints, b *Balance) (PolicyMetrics, error) {
	owner := t.intended(a)
	capacities := b.capacities(t)
	p := t.problem(c)
	p.Capacity = weighted.ScaleCapacities(capacities)
	p.SetLeaving(t.Shares())
	if b.Weights != nil {
		p.Weight = weighted.ScaleWeights(b.Weights)
	}
	v := validator{table: t, owner: owner}
	v.constraints(p)
	m := PolicyMetrics{Constrained: !c.IsZero(), Violations: len(v.found) + v.more, Bound: true}
	squares := m.setLoads(b.loads(t, owner), capacities)
	if m.Violations > 0 {
		return m, nil
	}
	optimum := weighted.Optimum
	if b.Of == BalancesTopics {
		optimum = weighted.OptimumPerTopic
	}
	best, err := optimum(p, owner)
	m.Known = best.Known
	m.RegretRatio = best.Excess
	m.Regret = squares - squares/(1+best.Excess)
	m.VoluntaryMinimum = best.Moves
	m.Bound = !best.MovesKnown
	return m, err
}

// setLoads sets Max, Min and Skew, and returns Σ load²/capacity. A standby
// counts only while it has a load, and then with a capacity of 1.
func (m *PolicyMetrics) setLoads(loads, capacities []float64) (squares float64) {
	var ratios []float64
	for member, load := range loads {
		if load == 0 && capacities[member] == 0 {
			continue
		}
		ratio := min(load/cmp.Or(capacities[member], 1), MaxWeight)
		ratios = append(ratios, ratio)
		squares += float64(load * ratio)
	}
	if len(ratios) > 0 {
		m.Max = slices.Max(ratios)
		m.Min = slices.Min(ratios)
		m.Skew = m.Max - m.Min
	}
	return squares
}
