package strategytest

import (
	"context"
	"strings"

	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/strategy"
)

// checkSignals looks for an undeclared signal that changes an assignment.
func checkSignals(c *checker) {
	declared, err := c.ask("Signals", func() []string { return strategy.SignalsOf(c.shared) })
	if err != nil {
		c.fault(failure("Signals", err))
		return
	}

	for _, group := range c.groups {
		// The probe calls Assign repeatedly, so use only the small groups that
		// have signals.
		if group.large() || len(diagnose.OtherSignals(group.Group, nil)) == 0 {
			continue
		}

		group.Group = withSpikes(group.Group)
		probe := diagnose.Probe(func(version *strategy.Group) (strategy.Assignment, error) {
			got := c.assign(context.Background(), c.shared, testGroup{group.name, version})
			return got.answer, got.err
		})
		if names := probe.Undeclared(group.Group, declared); len(names) > 0 {
			c.faultAt(group, problemf("the result depends on the undeclared signal %s", strings.Join(names, ", ")))
			return
		}
	}
}

// withSpikes returns a copy of g whose topics have lags and rates of many
// magnitudes, because a policy may act only above a threshold.
func withSpikes(g *strategy.Group) *strategy.Group {
	g = g.Canonical().Clone()
	for n := range g.Topics {
		topic := &g.Topics[n]
		values := make([]float64, topic.Partitions)
		for p := range values {
			values[p] = []float64{0, 1e9, 1e3, 1e6}[(n+p)%4]
		}

		if topic.Signals == nil {
			topic.Signals = map[string][]float64{}
		}
		topic.Signals[strategy.SignalLag] = values
		topic.Signals[strategy.SignalRate] = values
	}
	return g
}
