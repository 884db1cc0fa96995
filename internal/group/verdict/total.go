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

// A Total sums up the [OwnMetrics] of several steps. Move counts are sums, and
// the other figures are the worst of any step. The zero value is ready.
type Total struct {
	sum     strategy.PolicyMetrics
	differs bool // some step has a Policy
}

// Add adds a step that had the given number of rebalances.
func (t *Total) Add(m *strategy.Metrics, rounds int) {
	if m.Members == 0 {
		return
	}

	own := OwnMetrics(m)
	if rounds == 0 { // no move was possible
		own.VoluntaryMinimum = 0
	}
	t.differs = t.differs || m.Policy != strategy.PolicyMetrics{}

	s := &t.sum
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

// Metrics returns the total. It is zero if [strategy.Metrics.Policy] was zero
// in every step.
func (t *Total) Metrics() strategy.PolicyMetrics {
	if !t.differs {
		return strategy.PolicyMetrics{}
	}
	return t.sum
}
