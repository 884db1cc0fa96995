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
}

// Add adds a step that had the given number of rebalances.
func (t *Total) Add(m *strategy.Metrics, rounds int) {
	s := &t.sum
	s.Voluntary += m.Voluntary
	s.Excess += m.Excess
	s.Forced += m.Forced
	s.Placed += m.Placed
	if rounds > 0 { // without a rebalance, no move was possible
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
	t.addOwn(m, rounds)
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
