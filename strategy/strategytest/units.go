package strategytest

import (
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// unitsFor returns the name that an assignor's [strategy.UnitProvider] gives
// each partition of the table, or nil if it has no provider.
func (c *checker) unitsFor(a strategy.Assignor, group string, table *strategy.Table) ([]string, error) {
	return c.ask("Unit for group "+group, func() []string {
		provider, ok := strategy.As[strategy.UnitProvider](a)
		if !ok {
			return nil
		}

		names := make([]string, table.Len())
		for i := range names {
			topic, partition := table.Locate(i)
			names[i] = provider.Unit(table.Group, &table.Group.Topics[topic], partition)
		}
		return names
	})
}

// splitUnits returns how an assignment splits the units of the assignor's
// provider. As with Together, it may split one that no member can own whole.
func (c *checker) splitUnits(group testGroup, stated policy, assignment *strategy.Assignment) []problem {
	names, err := c.unitsFor(c.shared, group.name, stated.table)
	if err != nil {
		return []problem{failure("Unit", err).fixedBy(fixUnit)}
	}
	if names == nil {
		return nil
	}

	within := strategy.Constraints{Eligible: stated.Eligible, Together: func(i int) string { return names[i] }}
	err = stated.table.ValidateConstraints(assignment, within)
	if err == nil {
		return nil
	}
	return []problem{{kind: "split unit", text: violations(err)[0].text + ", as Unit says", fix: fixSplitUnit}}
}

// checkUnits checks that the names of units depend only on the group. The rule
// "valid" checks that assignments keep them.
func checkUnits(c *checker) {
	other, ok := c.another()
	if !ok {
		return
	}

	for _, group := range c.groups {
		table, err := strategy.Tabulate(group.Clone())
		if err != nil || group.large() {
			continue
		}
		first, err := c.unitsFor(c.shared, group.name, table)
		if err != nil {
			continue // the rule "valid" reports this
		}

		for _, a := range []strategy.Assignor{c.shared, other} {
			again, err := c.unitsFor(a, group.name, table)
			if err != nil || !slices.Equal(first, again) {
				c.faultAt(group, problemf("Unit returns the names %q, and then %q", first, again))
				break
			}
		}
	}
}
