package strategy

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/balance/weighted"
)

// hasRoom reports whether a member's limit allows it a further unit.
func (c *choices) hasRoom(member int32, unit *chosenUnit) bool {
	return c.problem.Limits == nil || c.counts[member]+len(unit.Partitions) <= int(c.problem.Limits[member])
}

// lacksRoom reports whether a unit needs an owner because of limits, and not
// because the function declined it.
func (c *choices) lacksRoom() bool {
	return slices.ContainsFunc(c.units, func(u chosenUnit) bool { return !u.declined && c.needsOwner(&u) })
}

// makeRoom lets the solver move units, so that those that need an owner fit. A
// function that sees one partition at a time cannot find such moves. It is
// offered each new owner alone, and nothing moves if it declines one.
func (c *choices) makeRoom(ctx context.Context) error {
	before := c.owners()
	options := weighted.Options{MaxMoves: -1} // only forced moves
	solved, err := weighted.Solve(ctx, c.roomProblem(before), options)
	if err != nil {
		return err
	}

	var moving []*chosenUnit
	for k := range c.units {
		unit := &c.units[k]
		if to := solved.Owner[unit.Partitions[0]]; to >= 0 && to != unit.owner {
			moving = append(moving, unit)
			c.set(unit, NoOwner)
		}
	}

	for _, unit := range moving {
		c.offered = append(c.offered[:0], solved.Owner[unit.Partitions[0]])
		err = c.ask(ctx, unit, NoOwner)
		if unit.owner != NoOwner {
			continue
		}

		// The function declined or failed. The moves may depend on each other
		// to stay within the limits, so undo them all.
		for _, undone := range moving {
			c.set(undone, before[undone.Partitions[0]])
		}
		break
	}
	return err
}

// roomProblem returns the problem in which declined units stay as they are.
func (c *choices) roomProblem(owner []int32) *weighted.Problem {
	declined := make([]bool, len(owner))
	for _, u := range c.units {
		for _, i := range u.Partitions {
			declined[i] = u.declined
		}
	}

	problem := *c.problem
	problem.Owner = owner
	problem.Constrain(weighted.Constraints{Eligible: func(member, i int) bool {
		return c.problem.Allows(member, i) && (!declined[i] || member == int(owner[i]))
	}})
	return &problem
}
