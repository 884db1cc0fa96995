package strategy

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/balance/weighted"
)

// decide has the function choose a unit's owner. Draining members are offered
// only if it takes no other.
func (c *choices) decide(ctx context.Context, unit *chosenUnit) error {
	before := unit.owner
	c.set(unit, NoOwner) // Choice.Count must not include this unit
	unit.declined = false

	for _, stays := range []bool{true, false} {
		c.offered = c.offered[:0]
		for _, m := range unit.Members {
			if c.stays(m) == stays && c.hasRoom(m, unit) {
				c.offered = append(c.offered, m)
			}
		}
		if len(c.offered) == 0 {
			continue
		}

		err := c.ask(ctx, unit, before)
		if c.hasFailed(unit) {
			c.set(unit, before) // where a fallback will probably leave it
			return err
		}
		if err != nil || unit.owner != NoOwner {
			return err
		}
		unit.declined = true
	}
	return nil
}

func (c *choices) hasFailed(unit *chosenUnit) bool {
	return c.failure != nil && c.failed[unit.Partitions[0]]
}

// withoutFailed returns the function's own part of an assignment with these
// owners. It omits the units that the function has failed for, and those that
// only a limit has left unread.
func (c *choices) withoutFailed(owner []int32, unassigned []Unassigned) Assignment {
	failed := map[TopicPartition]bool{}
	for k := range c.units {
		if !c.hasFailed(&c.units[k]) {
			continue
		}
		for _, i := range c.units[k].Partitions {
			owner[i] = NoOwner
			failed[c.table.Name(int(i))] = true
		}
	}

	decided := c.table.Assignment(owner)
	decided.Unassigned = slices.DeleteFunc(unassigned, func(u Unassigned) bool {
		return u.Reason != ReasonIneligible || failed[TopicPartition{u.Topic, u.Partition}]
	})
	return decided
}

// markDeclined corrects the reason of the partitions for which the function
// returned nil. A member had room for them, so no limit is to blame. It reports
// whether there are any.
func (c *choices) markDeclined(owner []int32, unassigned []Unassigned) bool {
	if len(unassigned) == 0 {
		return false
	}

	// The counts may be those of a simulated second round, so rebuild them.
	c.start(owner)
	declined := map[TopicPartition]bool{}
	for _, unit := range c.units {
		hasRoom := func(m int32) bool { return c.hasRoom(m, &unit) }
		if unit.owner != NoOwner || !slices.ContainsFunc(unit.Members, hasRoom) {
			continue
		}
		for _, i := range unit.Partitions {
			declined[c.table.Name(int(i))] = true
		}
	}

	for k, u := range unassigned {
		if declined[TopicPartition{u.Topic, u.Partition}] {
			unassigned[k].Reason = ReasonIneligible
		}
	}
	return len(declined) > 0
}

// ask offers c.offered to the function, and gives the unit to the member that
// it returns, if any. The unit must have no owner; before is its last one. If
// the function fails, ask notes that, and never asks about the unit again.
func (c *choices) ask(ctx context.Context, unit *chosenUnit, before int32) error {
	if ctx.Err() != nil || c.hasFailed(unit) {
		return ctx.Err()
	}

	err := c.giveToChosen(unit, c.choice(unit, before))
	if err != nil {
		c.failure = cmp.Or(c.failure, err)
		c.failed[unit.Partitions[0]] = true
	}
	return nil
}

// giveToChosen gives a unit to the member that the function returns, if any.
func (c *choices) giveToChosen(unit *chosenUnit, choice Choice) error {
	chosen, err := c.call(choice)
	if chosen == nil {
		return err
	}

	// The function may return a copy of a member, so go by the id.
	member, found := c.indexes[chosen.ID]
	if !found || !c.isOffered(member) {
		return fmt.Errorf("for %s:%d, the function chose member %q, which %s; return one of Choice.Members, or nil",
			choice.Topic, choice.Partition, chosen.ID, c.whyNot(chosen.ID, unit))
	}
	c.set(unit, member)
	return nil
}

func (c *choices) isOffered(member int32) bool {
	_, found := slices.BinarySearch(c.offered, member)
	return found
}

// choice builds the function's argument. A unit's first partition stands for
// it.
func (c *choices) choice(unit *chosenUnit, owner int32) Choice {
	group := c.table.Group
	topic, partition := c.table.Locate(int(unit.Partitions[0]))

	// The function may modify Members, so refill the slice for every call.
	c.members = c.members[:0]
	for _, m := range c.offered {
		c.members = append(c.members, &group.Members[m])
	}

	choice := Choice{
		Topic: group.Topics[topic].Name, Partition: partition, Members: c.members, Group: group,
		choices: c, topic: int32(topic),
	}
	if len(group.Topics[topic].Racks) > 0 {
		choice.Racks = group.Topics[topic].Racks[partition]
	}
	if c.isOffered(owner) {
		choice.Owner = &group.Members[owner]
	}
	return choice
}

// whyNot says why a member is not in [Choice.Members].
func (c *choices) whyNot(id string, unit *chosenUnit) string {
	member, found := c.indexes[id]
	topic, _ := c.table.Locate(int(unit.Partitions[0]))
	switch {
	case !found:
		return "is not in the group"
	case !c.table.Subscribed(int(member), topic):
		return "does not subscribe to that topic"
	case !unit.Admits(member):
		return "is not eligible"
	case !c.hasRoom(member, unit):
		return "is at its limit"
	case !c.stays(member):
		return "is draining"
	}
	return "is not among the members to choose from"
}

// call runs the function. The error for a panic wraps a [*PanicError], and
// names the choice and the author's line.
func (c *choices) call(choice Choice) (_ *Member, err error) {
	defer func() {
		value := recover()
		switch {
		case value == nil:
		case c.failure != nil:
			err = c.failure // only the first is reported, and a stack costs time
		default:
			err = fmt.Errorf("the function failed at %s, for %s: %w",
				authorsLine(), c.describe(choice), &PanicError{Value: value, Stack: debug.Stack()})
		}
	}()
	return c.choose(choice), nil
}

// describe shows a choice as it was before the function changed its Members.
func (c *choices) describe(choice Choice) string {
	const shown = 5
	var ids []string
	for _, m := range c.offered[:min(len(c.offered), shown)] {
		ids = append(ids, c.table.Group.Members[m].ID)
	}
	if len(c.offered) > shown {
		ids = append(ids, fmt.Sprintf("and %d more", len(c.offered)-shown))
	}

	owner := "nil"
	if choice.Owner != nil {
		owner = choice.Owner.ID
	}

	return fmt.Sprintf("Choice{Topic: %q, Partition: %d, Members: [%s], Owner: %s}",
		choice.Topic, choice.Partition, strings.Join(ids, ", "), owner)
}

// authorsLine returns the file and line to blame for a panic: the innermost
// frame in the directory of the function's own source. Only the deferred
// function of [choices.call] may call it.
func authorsLine() string {
	// Skip runtime.Callers, authorsLine and the deferred function.
	counters := make([]uintptr, 100)
	depth := runtime.Callers(3, counters)
	frames := runtime.CallersFrames(counters[:depth])

	var stack []runtime.Frame
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if strings.HasSuffix(frame.Function, "strategy.(*choices).call") {
			break
		}
		stack = append(stack, frame)
	}

	// The outermost frame is the function itself. Frames in other directories
	// belong to the runtime or to libraries that it called.
	folder := path.Dir(stack[len(stack)-1].File)
	own := stack[slices.IndexFunc(stack, func(f runtime.Frame) bool { return path.Dir(f.File) == folder })]
	return fmt.Sprintf("%s:%d", path.Base(own.File), own.Line)
}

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
