package strategytest

import (
	"context"
	"errors"

	"github.com/assignkit/assignkit/strategy"
)

// A policy is what the assignor states for one group.
type policy struct {
	strategy.Constraints
	table  *strategy.Table
	stated bool // the assignor has constraints, even if none applies to this group
}

// policyFor asks the shared assignor for its constraints.
func (c *checker) policyFor(group testGroup) (policy, error) {
	table, err := strategy.Tabulate(group.Clone())
	if err != nil {
		return policy{}, err
	}

	asked := &policy{table: table}
	err = c.callWithTimeout("Constraints for group "+group.name, func() (err error) {
		asked.stated = strategy.ConstrainerOf(c.shared) != nil
		asked.Constraints, err = strategy.ConstraintsOf(context.Background(), c.shared, table)
		return err
	})
	if err != nil {
		return policy{}, err
	}
	return *asked, nil
}

// invalid returns what [strategy.Validate] finds wrong with an assignment, or
// else how it breaks the assignor's own constraints or units.
func (c *checker) invalid(group testGroup, assignment *strategy.Assignment) []problem {
	if err := strategy.Validate(group.Group, assignment, c.protocol(c.shared)); err != nil {
		return violations(err)
	}

	policy, err := c.policyFor(group)
	if err != nil {
		return []problem{constraintsFailure(err)}
	}
	if err := policy.table.ValidateConstraints(assignment, policy.Constraints); err != nil {
		return violations(err)
	}
	return c.splitUnits(group, policy, assignment)
}

// constraintsFailure describes an error or panic of the assignor's constraints.
func constraintsFailure(err error) problem {
	p := failure("Constraints", err)
	if panicked, ok := errors.AsType[*strategy.PanicError](err); ok {
		p = problemf("the constraints panic: %v\n%s", panicked.Value, trimStack(string(panicked.Stack)))
	}
	return p.fixedBy(fixConstraints)
}
