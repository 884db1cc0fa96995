package strategytest

import "github.com/assignkit/assignkit/strategy"

// checkExercised checks that a partition is assigned in Options.Like or in one
// of its variations. An empty assignment would pass every other rule.
func (c *checker) checkExercised() {
	if c.Like == nil {
		return
	}

	for _, g := range groupsLike(c.Like) {
		assignment, ok := c.answer(g)
		if !ok {
			return // the error is a fault already
		}
		for _, partitions := range assignment.Members {
			if strategy.Count(partitions) > 0 {
				return
			}
		}
	}

	c.fault(problemf("no partition of Options.Like is ever assigned, so it checks nothing").fixedBy(fixLikeUnused))
}
