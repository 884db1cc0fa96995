package strategytest

import (
	"context"
	"strings"

	"github.com/assignkit/assignkit/internal/group/diagnose"
	"github.com/assignkit/assignkit/strategy"
)

// checkSignals looks for an undeclared signal that changes an assignment.
func checkSignals(c *checker) {
	declared := new([]string)
	if err := c.callWithTimeout("Signals", func() { *declared = strategy.SignalsOf(c.shared) }); err != nil {
		c.fault("Signals %v", err)
		return
	}
	for _, g := range c.groups {
		if g.large() || len(diagnose.OtherSignals(g.Group, nil)) == 0 {
			continue
		}
		g.Group = withSpikes(g.Group)
		probe := diagnose.Probe(func(version *strategy.Group) (strategy.Assignment, error) {
			return c.assign(context.Background(), c.shared, testGroup{g.name, version})
		})
		if names := probe.Undeclared(g.Group, *declared); len(names) > 0 {
			c.faultAt(g, "the result depends on the undeclared signal %s", strings.Join(names, ", "))
			return
		}
	}
}

// withSpikes returns a copy of g whose last topic has lags and rates of many
// magnitudes, because a policy may act only above a threshold.
func withSpikes(g *strategy.Group) *strategy.Group {
	g = g.Canonical().Clone()
	if len(g.Topics) == 0 {
		return g
	}
	t := &g.Topics[len(g.Topics)-1]
	values := make([]float64, t.Partitions)
	for p := range values {
		values[p] = []float64{0, 1e9, 1e3, 1e6}[p%4]
	}
	if t.Signals == nil {
		t.Signals = map[string][]float64{}
	}
	t.Signals[strategy.SignalLag], t.Signals[strategy.SignalRate] = values, values
	return g
}
