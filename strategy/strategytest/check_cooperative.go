package strategytest

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// maxRounds limits the consecutive rounds that may change the assignment. A
// move takes two rounds: one to revoke and one to assign. A third round is
// allowed because an assignor may choose a different assignment in the second.
const maxRounds = 3

// maxRoundsIfStable replaces maxRounds if the second round chooses other moves,
// but the assignor would keep its first result. A leader then completes that
// result without a warning. [strategy.Choose] may need this in a large
// [Options.Like].
const maxRoundsIfStable = 2 * maxRounds

// checkCooperative repeats rebalances until the assignment is stable. In each
// round, members claim the partitions assigned in the previous one.
func checkCooperative(c *checker) {
	if c.protocol(c.shared) != strategy.ProtocolCooperative {
		return
	}
	for _, g := range c.groups {
		if got := c.first(g); got.err == nil {
			c.settle(g, got.answer)
		}
	}
}

// settle plays the rounds that follow a group's first assignment. It records a
// fault if a round's assignment is invalid, or if it keeps changing.
func (c *checker) settle(start testGroup, assignment strategy.Assignment) {
	// Of the first round's violations, only one belongs to this rule too.
	err := strategy.Validate(start.Group, &assignment, strategy.ProtocolCooperative)
	if invalid, ok := errors.AsType[*strategy.InvalidError](err); ok && invalid.Breaks(strategy.RuleOwned) {
		c.faultAt(start, violations(err)...)
	}
	if err != nil {
		return
	}

	// The first round's claims come from the test group, so only a later round
	// shows that the assignor keeps its own result.
	group := start
	first := assignment
	var second strategy.Assignment
	limit := maxRounds
	for round := 2; round <= limit+1; round++ {
		group = testGroup{fmt.Sprintf("%s, round %d", start.name, round), nextRound(group.Group, &assignment)}
		got := c.assign(context.Background(), c.shared, group)
		if !c.holds(group, got, fmt.Sprintf("in round %d", round)) {
			return
		}

		assignment = got.answer
		if owns(group.Group, &assignment) && !assignment.Withholds() {
			return
		}
		if round == 2 {
			second = assignment
		}
		if round == maxRounds+1 && c.leaderCompletes(start, &first, &second) {
			limit = maxRoundsIfStable
		}
	}

	c.unsettled(start, limit, group.Group, &assignment)
}

// unsettled records that the last round's assignment still changes its group.
func (c *checker) unsettled(start testGroup, rounds int, last *strategy.Group, assignment *strategy.Assignment) {
	p := problemf("it has not settled in %d rounds: %s", rounds, stillMoving(last, assignment))
	c.faultAt(start, p.fixedBy(c.adviceOf("cooperative", fixSettle)))
}

// leaderCompletes reports whether the second round has chosen other moves than
// the first, although the assignor changes nothing once those are complete.
func (c *checker) leaderCompletes(start testGroup, first, second *strategy.Assignment) bool {
	table, err := strategy.Tabulate(start.Group)
	if err != nil || !first.Withholds() {
		return false
	}
	owners := handover.Destinations(table, first)
	if slices.Equal(owners, handover.Destinations(table, second)) {
		return false
	}

	complete := table.Assignment(owners)
	group := testGroup{start.name + ", once its moves are complete", nextRound(start.Group, &complete)}
	got := c.assign(context.Background(), c.shared, group)
	return got.err == nil && owns(group.Group, &got.answer) && !got.answer.Withholds()
}

// stillMoving describes a partition that a valid assignment does not leave as
// it is.
func stillMoving(g *strategy.Group, a *strategy.Assignment) string {
	table, err := strategy.Tabulate(g)
	if err != nil {
		return err.Error()
	}
	next := fates(a)

	for i, owner := range table.Owners(a) {
		p := table.Name(i)

		switch before := table.Owner(i); {
		case before >= 0 && before != int(owner):
			return fmt.Sprintf("%s-%d is taken from %q yet again", p.Topic, p.Partition, table.Group.Members[before].ID)
		case before < 0 && (owner >= 0 || withholds(a, p)):
			return fmt.Sprintf("%s-%d had no owner until then, and now %s", p.Topic, p.Partition, next[p])
		}
	}
	return "a member's list changes"
}

// nextRound returns the group after every member has applied the assignment.
func nextRound(g *strategy.Group, a *strategy.Assignment) *strategy.Group {
	next := g.Canonical().Clone() // merges duplicate members
	next.Generation++
	for i := range next.Members {
		m := &next.Members[i]
		m.Owned = a.Members[m.ID]
		m.Generation = g.Generation
	}

	// Clone again, so that the group shares no slices with the assignment.
	return next.Clone()
}

// owns reports whether the assignment gives every member exactly its Owned
// list.
func owns(g *strategy.Group, a *strategy.Assignment) bool {
	return !slices.ContainsFunc(g.Members, func(m strategy.Member) bool {
		return !partitionlist.Equal(m.Owned, a.Members[m.ID])
	})
}
