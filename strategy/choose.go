package strategy

import (
	"context"
	"fmt"
)

// Choose returns a cooperative assignor that asks a function for the owner of
// each partition. The function returns one of [Choice.Members], or nil to leave
// the partition unread with [ReasonIneligible]. The protocol name is
// "cooperative-" and the given name. Choose panics if either argument is
// missing.
//
// The function gets partitions without an owner first. It is then asked again,
// with its own choices as the owners, until it changes nothing. So a function
// that compares counts leaves nothing for the next rebalance to move. If it
// keeps changing its choices, the last ones apply and [Assignment.Stopped] says
// so.
//
// If the function panics, a fallback assigns without it. State a condition that
// must hold even then as [Constraints].
//
// The function must depend only on its argument, and must not modify the
// members or the group. For an algorithm that needs all partitions at once,
// implement [Assignor] with [Tabulate].
func Choose(name string, choose func(Choice) *Member) Assignor {
	if name == "" || choose == nil {
		panic("strategy: Choose needs a name and a function")
	}
	return Cooperative(&chooser{name: name, choose: choose})
}

// A Choice asks for the owner of one partition; see [Choose]. It is valid only
// during the call that receives it.
type Choice struct {
	Topic     string
	Partition int32
	// Racks lists the racks of the partition's replicas, if they are known.
	Racks []string
	// Members lists the members that may read the partition, in the order of
	// [Member.Compare]; see [Table.Readers]. It is never empty. The function may
	// sort or filter the slice in place.
	Members []*Member
	// Owner is the partition's present owner, or nil if it has none among
	// Members.
	Owner *Member
	// Group is the whole group, in canonical order.
	Group *Group

	choices *choices
}

// Count returns how many other partitions a member has so far, in all topics.
// That is those it was chosen for, and those it owns that are still to be
// decided. The count of nil is 0.
func (c Choice) Count(m *Member) int {
	return c.choices.count(m)
}

// stoppedUnsettled is the [Assignment.Stopped] of a function that never settles.
const stoppedUnsettled = "stickiness: the function keeps changing its own choices"

type chooser struct {
	name   string
	choose func(Choice) *Member
}

func (c *chooser) Name() string { return c.name }

func (c *chooser) Assign(ctx context.Context, g *Group) (Assignment, error) {
	t, err := Tabulate(g)
	if err != nil {
		return Assignment{}, err
	}
	owner, settled, err := newChoices(t, c.choose).plan(ctx)
	if err != nil {
		return Assignment{}, fmt.Errorf("%s: %w", c.name, err)
	}
	a := t.AssignmentWithin(owner, Constraints{})
	if !settled {
		a.Stopped = stoppedUnsettled
	}
	return a, ctx.Err()
}

// Explain says what the function chose. It cannot know the function's reasons.
func (c *chooser) Explain(_ context.Context, g *Group, answer *Assignment, of TopicPartition) (Explanation, error) {
	e, err := Derive(g, answer, of, Terms{Assignor: c.name, Count: true})
	if err != nil {
		return e, err
	}
	offered := 0
	for i := range e.Members {
		if e.Members[i].Barred == "" {
			e.Members[i].Says = "It was offered to the function, which did not choose it."
			offered++
		}
	}
	e.Notes = append(e.Notes, "the function's own conditions cannot be seen, so every member that was offered to it "+
		"counts as eligible")
	holder := e.Holder()
	switch {
	case holder != nil:
		e.Decided = ObjectivePreference
		e.Why = fmt.Sprintf("The function of %s chose %s; it had %d to choose from.", c.name, holder.Member, offered)
		holder.Says = e.Why
	case offered > 0:
		e.Decided = ObjectiveEligibility
		e.Why = fmt.Sprintf("The function of %s chose no member; it had %d to choose from.", c.name, offered)
	}
	return e, nil
}
