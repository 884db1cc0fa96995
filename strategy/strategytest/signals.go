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
		if g.large() {
			continue
		}
		probe := diagnose.Probe(func(version *strategy.Group) (strategy.Assignment, error) {
			return c.assign(context.Background(), c.shared, testGroup{g.name, version})
		})
		if names := probe.Undeclared(g.Group, *declared); len(names) > 0 {
			c.faultAt(g, "the result depends on the undeclared signal %s", strings.Join(names, ", "))
			return
		}
	}
}
