package strategy

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/balance/weighted"
)

// hasRoom reports whether a member's limit allows it a further unit.
func (c *choices) hasRoom(member int32, u *chosenUnit) bool {
	return c.problem.Limits == nil || c.counts[member]+len(u.Partitions) <= int(c.problem.Limits[member])
}

// lacksRoom reports whether limits leave a unit homeless.
func (c *choices) lacksRoom() bool {
	return slices.ContainsFunc(c.units, func(u chosenUnit) bool { return !u.declined && c.isHomeless(&u) })
}

// makeRoom lets the solver move units, so that homeless ones fit. A function that
// sees one partition at a time cannot find such moves. It is offered each new
// owner alone, and nothing moves if it declines one.
func (c *choices) makeRoom(ctx context.Context) error {
	before := c.owners()
	solved, err := weighted.Solve(ctx, c.roomProblem(before), weighted.Options{Exact: true, MaxMoves: -1})
	if err != nil {
		return err
	}
	var moving []*chosenUnit
	for k := range c.units {
		u := &c.units[k]
		if to := solved.Owner[u.Partitions[0]]; to >= 0 && to != u.owner {
			moving = append(moving, u)
			c.set(u, NoOwner)
		}
	}
	for _, u := range moving {
		c.offered = append(c.offered[:0], solved.Owner[u.Partitions[0]])
		err = c.ask(ctx, u, NoOwner)
		if u.owner != NoOwner {
			continue
		}
		for _, u := range moving {
			c.set(u, before[u.Partitions[0]])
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
	p := *c.problem
	p.Owner = owner
	p.Constrain(weighted.Constraints{Eligible: func(member, i int) bool {
		return c.problem.Allows(member, i) && (!declined[i] || member == int(owner[i]))
	}})
	return &p
}
