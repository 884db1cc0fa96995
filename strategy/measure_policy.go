package strategy

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
	"github.com/assignkit/assignkit/internal/balance/weighted"
)

// PolicyMetrics measures an assignment by what its assignor balances, within
// the assignor's [Constraints]. Its fields mean the same as those of [Metrics].
type PolicyMetrics struct {
	// Balances is the assignor's [Balance.Of]. If it is [BalancesUnknown], the
	// figures count partitions.
	Balances    string `json:"balances"`
	Constrained bool   `json:"constrained,omitempty"`
	Violations  int    `json:"violations,omitempty"` // breaches of the constraints
	// Split counts the units of [Constraints.Together] or a [UnitProvider] that
	// have several owners. That is no violation if no member may own a whole unit.
	Split int `json:"split,omitempty"`

	Max  float64 `json:"max"`
	Min  float64 `json:"min"`
	Skew float64 `json:"skew"`

	// Known is true if the assignor's own optimum is known. Otherwise Regret
	// and RegretRatio allow no verdict, even if they are 0. With
	// [Balance.Host], they measure the hosts' loads if the members' are
	// optimal.
	Known       bool    `json:"known"`
	Regret      float64 `json:"regret"`
	RegretRatio float64 `json:"regret_ratio"`

	VoluntaryMinimum int `json:"voluntary_minimum"`
	Excess           int `json:"excess"`
	// Bound is true if the assignor may need more moves than VoluntaryMinimum.
	// Excess then allows no verdict.
	Bound bool `json:"bound,omitempty"`
}

// MeasureFor is like [Table.Measure], and also fills in [Metrics.Policy] for
// the assignor that made the assignment. It asks the assignor for its
// [Constraints] and its [Balance]. A panic is returned as an error.
func (t *Table) MeasureFor(ctx context.Context, assignor Assignor, answer *Assignment) (metrics Metrics, err error) {
	defer recoverPanic(&err)

	answer = cmp.Or(answer, &Assignment{})
	metrics, err = t.Measure(answer)
	if err != nil || metrics.Members == 0 {
		return metrics, err
	}

	problem, err := constrainedProblem(ctx, assignor, t)
	if err != nil {
		return metrics, fmt.Errorf("the constraints of %s: %w", assignor.Name(), err)
	}
	if problem == nil {
		problem = t.problem(Constraints{})
	}
	within := Constraints(problem.Constraints())

	split := t.splitUnits(assignor, within, answer)
	aim := balanceOf(ctx, assignor, t)
	evensHosts := aim.Host != "" && metrics.Partitions > 0
	switch {
	case !aim.fits(t):
		return metrics, fmt.Errorf("the Balance of %s needs a weight for each partition and a capacity "+
			"for each member, within 0..%v, and a class for each partition; any of the lists may be nil",
			assignor.Name(), MaxWeight)
	case !within.IsZero() || aim.Weights != nil || aim.Capacities != nil || aim.withinTopics() || evensHosts:
		// The policy has a different optimum from the one that Measure found.
		metrics.Policy, err = t.measureWithin(answer, problem, &aim)
	case t.hasWeights():
		// Measure used the topics' weights, but the assignor states none.
		var counted Metrics
		counted, err = t.measure(answer, false)
		metrics.Policy = counted.asPolicy()
	case aim.Of == BalancesPartitions && !aim.Gradual && split == 0:
		// The general figures are the assignor's own, so Policy stays zero.
		return metrics, nil
	default:
		metrics.Policy = metrics.asPolicy()
	}

	metrics.Policy.Balances = aim.Of
	metrics.Policy.Split = split
	metrics.Policy.Excess = max(0, metrics.Voluntary-metrics.Policy.VoluntaryMinimum)

	// An assignor that follows measured load aims to keep up, not to be even.
	if aim.Of == BalancesUnknown || aim.Of == BalancesLoad || aim.Gradual && metrics.Policy.Regret > 0 {
		metrics.Policy.Known = false
		metrics.Policy.Bound = true
	}
	return metrics, err
}

func (m *Metrics) asPolicy() PolicyMetrics {
	return PolicyMetrics{
		Max: m.Max, Min: m.Min, Skew: m.Skew, Known: !m.Bound, Regret: m.Regret, RegretRatio: m.RegretRatio,
		VoluntaryMinimum: m.VoluntaryMinimum, Bound: m.Bound,
	}
}

// measureWithin compares an assignment with the best one for the given aim and
// the problem's constraints. It adds the aim to the problem. A withheld partition
// counts for the member that will get it.
func (t *Table) measureWithin(assignment *Assignment, problem *weighted.Problem, aim *Balance) (PolicyMetrics, error) {
	owner := t.intended(assignment)
	capacities := aim.capacities(t)
	problem.Capacity = weighted.ScaleCapacities(capacities)
	problem.SetLeaving(t.Shares())
	problem.Host = aim.hosts(t)
	if aim.Weights != nil {
		problem.Weight = weighted.ScaleWeights(aim.Weights)
	}

	// An assignment that breaks the constraints could beat their optimum, so it
	// is not compared with it.
	v := validator{table: t, owner: owner}
	v.constraints(problem)
	metrics := PolicyMetrics{Constrained: problem.Constrained(), Violations: len(v.found) + v.more, Bound: true}
	loads := aim.loads(t, owner)
	squares := metrics.setLoads(loads, capacities)
	if metrics.Violations > 0 {
		return metrics, nil
	}

	optimum := weighted.Optimum
	if aim.withinTopics() {
		optimum = weighted.OptimumPerTopic
		problem.Spread = aim.Classes
	}
	best, err := optimum(problem, owner)
	if best.OfHosts {
		squares = balance.HostSquares(problem.Host, loads)
	}

	metrics.Known = best.Known
	metrics.RegretRatio = best.Excess
	// Excess is relative to the optimum, which is thus squares/(1+Excess).
	metrics.Regret = squares - squares/(1+best.Excess)
	metrics.VoluntaryMinimum = best.Moves
	metrics.Bound = !best.MovesKnown
	return metrics, err
}

// splitUnits counts the stated units whose partitions have several owners.
func (t *Table) splitUnits(assignor Assignor, within Constraints, answer *Assignment) (split int) {
	unitOf := within.Together
	if provider, ok := As[UnitProvider](assignor); ok && unitOf == nil {
		unitOf = func(i int) string {
			topic, partition := t.Locate(i)
			return provider.Unit(t.Group, &t.Group.Topics[topic], partition)
		}
	}
	if unitOf == nil {
		return 0
	}

	const counted = -1
	ownerOf := map[string]int32{}
	for i, owner := range t.intended(answer) {
		if owner < 0 {
			continue
		}
		unit := unitOf(i)
		if unit == "" {
			continue
		}
		switch first, seen := ownerOf[unit]; {
		case !seen:
			ownerOf[unit] = owner
		case first != counted && first != owner:
			ownerOf[unit] = counted
			split++
		}
	}
	return split
}

// setLoads sets Max, Min and Skew, and returns Σ load²/capacity. A member
// without capacity counts only while it has a load, and then with a capacity of
// 1.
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
