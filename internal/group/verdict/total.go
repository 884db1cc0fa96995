package verdict

import "github.com/assignkit/assignkit/strategy"

// OwnMetrics returns the figures of m in the assignor's own terms: m.Policy, or
// the plain figures if they already are the assignor's own.
func OwnMetrics(m *strategy.Metrics) strategy.PolicyMetrics {
	if m.Policy != (strategy.PolicyMetrics{}) {
		return m.Policy
	}
	return strategy.PolicyMetrics{
		Balances: strategy.BalancesPartitions, Max: m.Max, Min: m.Min, Skew: m.Skew,
		Known:  !m.Bound || m.Regret == 0, // reaching a lower bound proves that it is the optimum
		Regret: m.Regret, RegretRatio: m.RegretRatio,
		VoluntaryMinimum: m.VoluntaryMinimum, Excess: m.Excess, Bound: m.Bound,
	}
}

// A Total sums up the metrics of several steps. Move counts are sums, and the
// other figures are the worst of any step. The zero value is ready.
type Total struct {
	sum     strategy.Metrics
	own     strategy.PolicyMetrics
	differs bool // some step has a Policy

	unassigned, withheld int // as in a Verdict
}

// A Step is what a [Total] needs of one step.
type Step struct {
	Metrics *strategy.Metrics
	Rounds  int // the number of rebalances

	Withheld, Intended int // as [OfAssignment] counts them
}

// Add adds a step.
func (t *Total) Add(step Step) {
	m := step.Metrics
	t.unassigned = max(t.unassigned, m.Unassigned-step.Withheld-step.Intended)
	t.withheld = max(t.withheld, step.Withheld)

	s := &t.sum
	s.Voluntary += m.Voluntary
	s.Excess += m.Excess
	s.Forced += m.Forced
	s.Placed += m.Placed
	if step.Rounds > 0 { // without a rebalance, no move was possible
		s.VoluntaryMinimum += m.VoluntaryMinimum
	}

	// A group without members has no balance to measure.
	if m.Members == 0 {
		return
	}
	if s.Members == 0 {
		s.Min = m.Min
	}
	s.Members = max(s.Members, m.Members)
	s.Unassigned = max(s.Unassigned, m.Unassigned)
	s.Max = max(s.Max, m.Max)
	s.Min = min(s.Min, m.Min)
	s.Skew = max(s.Skew, m.Skew)
	s.CV = max(s.CV, m.CV)
	s.Regret = max(s.Regret, m.Regret)
	s.RegretRatio = max(s.RegretRatio, m.RegretRatio)
	s.Bound = s.Bound || m.Bound
	s.TopicSkew = max(s.TopicSkew, m.TopicSkew)
	s.RackMisses = max(s.RackMisses, m.RackMisses)
	s.LeaderRackMisses = max(s.LeaderRackMisses, m.LeaderRackMisses)
	s.Misplaced = max(s.Misplaced, m.Misplaced)
	t.addOwn(m, step.Rounds)
}

// addOwn adds a step's [OwnMetrics].
func (t *Total) addOwn(m *strategy.Metrics, rounds int) {
	own := OwnMetrics(m)
	if rounds == 0 { // no move was possible
		own.VoluntaryMinimum = 0
	}
	t.differs = t.differs || m.Policy != strategy.PolicyMetrics{}

	s := &t.own
	if s.Balances == "" {
		*s = own
		return
	}

	if s.Balances == strategy.BalancesPartitions {
		s.Balances = own.Balances
	}
	s.Constrained = s.Constrained || own.Constrained
	s.Violations = max(s.Violations, own.Violations)
	s.Split = max(s.Split, own.Split)
	s.Max = max(s.Max, own.Max)
	s.Min = min(s.Min, own.Min)
	s.Skew = max(s.Skew, own.Skew)
	s.Known = s.Known && own.Known
	s.Regret = max(s.Regret, own.Regret)
	s.RegretRatio = max(s.RegretRatio, own.RegretRatio)
	s.VoluntaryMinimum += own.VoluntaryMinimum
	s.Excess += own.Excess
	s.Bound = s.Bound || own.Bound
}

// Metrics returns the total. Its Policy is zero if that of every step was.
// Partitions, Mean and Jain are always zero.
func (t *Total) Metrics() strategy.Metrics {
	sum := t.sum
	if t.differs {
		sum.Policy = t.own
	}
	return sum
}

// Verdict returns the verdict on all steps. Its Unassigned is the most that a
// step left without an excuse, and Intended is the rest of the metric.
func (t *Total) Verdict() Verdict {
	v := Of(new(t.Metrics()))
	v.Intended = max(0, v.Unassigned-t.unassigned-t.withheld)
	v.Unassigned = t.unassigned
	v.Withheld = t.withheld
	return v
}
