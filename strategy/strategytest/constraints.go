package strategytest

import (
	"context"
	"errors"
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

// checkConstraints checks that an assignment keeps the assignor's constraints.
func (c *checker) checkConstraints(g testGroup, a *strategy.Assignment) {
	broken := new(error)
	err := c.callWithTimeout("Constraints for group "+g.name, func() { *broken = keeps(c.shared, g.Clone(), a) })
	if err == nil {
		err = *broken
	}
	if err != nil {
		c.faultAt(g, "by the assignor's Constraints: %v", err)
	}
}

// blamesConstraints reports a panic in the constraints, if they have one for g.
func (c *checker) blamesConstraints(g testGroup) bool {
	failed := new(error)
	err := c.callWithTimeout("Constraints for group "+g.name, func() {
		*failed = keeps(c.shared, g.Clone(), &strategy.Assignment{})
	})
	if err != nil {
		return false
	}
	panicked, blames := errors.AsType[*strategy.PanicError](*failed)
	if blames {
		c.fix = "have the constraints work for every group"
		c.faultAt(g, "the constraints panic: %v\n%s", panicked.Value, trimStack(string(panicked.Stack)))
	}
	return blames
}

func keeps(assignor strategy.Assignor, g *strategy.Group, a *strategy.Assignment) error {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return err
	}
	within, err := strategy.ConstraintsOf(context.Background(), assignor, t)
	if err != nil {
		return err
	}
	err = t.ValidateConstraints(a, within)
	if err != nil || within.Eligible == nil || within.Limit != nil {
		return err
	}
	return checkIneligible(t, a, within)
}

// checkIneligible checks the reason "ineligible" where no limit can be meant.
func checkIneligible(t *strategy.Table, a *strategy.Assignment, within strategy.Constraints) error {
	for _, u := range a.Unassigned {
		topic, _ := t.Topic(u.Topic)
		for _, m := range t.Readers(topic) {
			if u.Reason == strategy.ReasonIneligible && within.Eligible(int(m), t.Base(topic)+int(u.Partition)) {
				return fmt.Errorf("%s-%d is unassigned as ineligible, but member %q is eligible",
					u.Topic, u.Partition, t.Group.Members[m].ID)
			}
		}
	}
	return nil
}
