package strategy

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/call"
)

// Choose returns a cooperative assignor that asks a function for the owner of
// each partition. The function returns one of [Choice.Members], or nil to leave
// the partition unread with [ReasonIneligible]. The protocol name is
// "cooperative-" and the given name. Choose panics if either argument is
// missing.
//
// The function gets partitions without an owner first. It is then asked again,
// with its own choices as the owners, until it changes nothing. So it runs
// several times for each partition, and one that compares counts leaves nothing
// for the next rebalance to move. A join usually takes four to six passes over
// both rounds, and evening out unequal subscriptions can take dozens. If one
// partition changes owners more than 20 times, the last choices apply and
// [Assignment.Stopped] says so.
//
// Choose also simulates the second cooperative round, and makes that round's
// moves in the first. It repeats this at most 4 times, or more often below 2,000
// partitions. If that is too few, the second round asks for further moves. The
// leader then completes the first round's assignment, or at times runs a third
// round; see "Later rounds" at [Cooperative].
//
// If the function panics or returns a member that is not in [Choice.Members],
// it is still asked about the other partitions. Assign then fails with a
// [*PartialError], and a fallback assigns only the partitions that the function
// has failed for. Use [ChooseWithin] for a condition that must hold for those
// too, or after a timeout.
//
// Wrap the result in [WithSignals] if the function reads a signal such as lag,
// and in [WithBalance] to have it judged.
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

// ChooseWithin is [Choose] with constraints, which a fallback keeps too. They
// may come from a [ConstraintsFunc] or from a rules file, and do not change the
// protocol name. Of a file, only eligible, together, limit and allow_unread
// count. ChooseWithin panics if an argument is missing.
//
// [Choice.Members] has only members that are eligible and have room within
// their limits. If none has room, other partitions move to make some. The
// function is asked about each such move, with only the new owner in Members,
// and returning nil for one cancels all. For partitions that stay together, it
// is asked about the first, by topic and number.
func ChooseWithin(name string, within Constrainer, choose func(Choice) *Member) Assignor {
	if name == "" || within == nil || choose == nil {
		panic("strategy: ChooseWithin needs a name, constraints and a function")
	}
	return Cooperative(&chooser{name: name, within: within, choose: choose})
}

// A Choice asks for the owner of one partition; see [Choose]. It is valid only
// during the call that receives it.
type Choice struct {
	Topic     string
	Partition int32
	// Racks lists the racks of the partition's replicas, if they are known.
	Racks []string
	// Members lists the members that may read the partition, in the order of
	// [Member.Compare]. It is never empty. The function may sort or filter the
	// slice in place. Draining members come in a call of their own, and only if
	// there is no other member or the function has returned nil for the others.
	Members []*Member
	// Owner is the partition's present owner, or nil if it has none among
	// Members. Filtering Members does not change it.
	Owner *Member
	// Group is the whole group, in canonical order. Here and above, a member's
	// Capacity is at least 1, even if it is Draining.
	Group *Group

	choices *choices
	topic   int32
}

// Count returns how many other partitions a member has so far, in all topics.
// That is those it was chosen for, and those it owns that are still to be
// decided. The count of nil is 0.
func (c Choice) Count(m *Member) int {
	member, found := c.choices.index(m)
	if !found {
		return 0
	}
	return c.choices.counts[member]
}

// CountInTopic is like [Choice.Count], but counts only in this partition's
// topic.
func (c Choice) CountInTopic(m *Member) int {
	member, found := c.choices.index(m)
	if !found || c.choices.inTopic[c.topic] == nil {
		return 0
	}
	return int(c.choices.inTopic[c.topic][member])
}

// stoppedUnsettled is the [Assignment.Stopped] of a function that never
// settles.
const stoppedUnsettled = "stickiness: the function keeps changing its own choices"

type chooser struct {
	name   string
	within Constrainer // may be nil
	choose func(Choice) *Member
}

func (c *chooser) Name() string               { return c.name }
func (c *chooser) HostTraits() call.Traits    { return call.Traits{CallsFunction: true} }
func (c *chooser) ConstrainedBy() Constrainer { return c.within }

func (c *chooser) Signals() []string {
	if user, ok := c.within.(SignalUser); ok {
		return user.Signals()
	}
	return nil
}

func (c *chooser) Inputs() []string {
	if user, ok := c.within.(InputUser); ok {
		return user.Inputs()
	}
	return nil
}

func (c *chooser) Assign(ctx context.Context, group *Group) (Assignment, error) {
	table, within, err := c.prepare(ctx, group)
	if err != nil {
		return Assignment{}, err
	}
	table, err = Tabulate(withCapacities(table.Group))
	if err != nil {
		return Assignment{}, err
	}

	chosen := newChoices(table, c.choose, within)
	owner, settled, err := chosen.plan(ctx)
	if err != nil {
		return Assignment{}, fmt.Errorf("%s: %w", c.name, cmp.Or(chosen.failure, err))
	}

	assignment := table.AssignmentWithin(owner, within)
	declined := chosen.markDeclined(owner, assignment.Unassigned)
	if chosen.failure != nil {
		return Assignment{}, &PartialError{
			Err:     fmt.Errorf("%s: %w", c.name, chosen.failure),
			Decided: chosen.withoutFailed(owner, assignment.Unassigned),
		}
	}
	if declined {
		call.NoteExcuse(ctx, call.ExcuseDeclined)
	}
	if !settled {
		assignment.Stopped = stoppedUnsettled
	}
	err = call.MarkIntended(ctx, c.within, group, assignment.Unassigned)
	if err != nil {
		return Assignment{}, err
	}
	return assignment, ctx.Err()
}

// prepare returns the group's table and constraints. The constraints see the
// group without [withCapacities], as they do after a failure in [Fallback].
func (c *chooser) prepare(ctx context.Context, group *Group) (*Table, Constraints, error) {
	table, err := Tabulate(group)
	if err != nil {
		return nil, Constraints{}, err
	}
	within, err := ConstraintsOf(ctx, c, table)
	if err != nil {
		return nil, Constraints{}, fmt.Errorf("%s: reading the constraints: %w", c.name, err)
	}
	return table, within, nil
}

// withCapacities returns the group as the function sees it: a copy in which
// every capacity is at least 1.
func withCapacities(g *Group) *Group {
	shown := *g
	shown.Members = slices.Clone(g.Members)
	for m := range shown.Members {
		shown.Members[m].Capacity = max(shown.Members[m].Capacity, 1)
	}
	return &shown
}

// Explain says what the function chose. It cannot know the function's reasons.
func (c *chooser) Explain(ctx context.Context, g *Group, answer *Assignment, of TopicPartition) (Explanation, error) {
	_, within, err := c.prepare(ctx, g)
	if err != nil {
		return Explanation{}, err
	}

	explanation, err := Derive(g, answer, of, Terms{Assignor: c.name, Count: true, Within: within})
	if err != nil {
		return explanation, err
	}
	explainChoice(&explanation, c.name)
	return explanation, nil
}

// explainChoice replaces the reasons that [Derive] has inferred, where the
// function had a say.
func explainChoice(explanation *Explanation, name string) {
	offered := 0
	for i := range explanation.Members {
		if explanation.Members[i].Barred == "" {
			explanation.Members[i].Says = "The function could have chosen this member, and did not."
			offered++
		}
	}
	if offered == 0 {
		return
	}

	explanation.Notes = append(explanation.Notes,
		"the function's own conditions cannot be seen, so every member that it could choose counts as eligible")
	if len(explanation.Together) > 0 {
		explanation.Notes = append(explanation.Notes,
			"the function was asked only about the first of the partitions that stay together")
	}

	holder := explanation.Holder()
	if holder == nil {
		explanation.Decided = ObjectivePreference
		explanation.Why = fmt.Sprintf("The function of %s chose no member; it had %d to choose from.", name, offered)
		return
	}

	chose := fmt.Sprintf("The function of %s chose %s; it had %d to choose from.", name, holder.Member, offered)
	switch explanation.Decided {
	case ObjectiveSubscription, ObjectiveEligibility, ObjectiveTogether, ObjectiveLimit, ObjectiveDraining:
		// A constraint left one member, or took the partition from its owner.
		if offered > 1 {
			explanation.Why += " " + chose
		}
	default:
		explanation.Decided = ObjectivePreference
		explanation.Why = chose
	}

	// A draining member is offered only after the function has declined all
	// others. Derive cannot know that, and may have marked it as ineligible.
	if holder.Draining {
		holder.Barred = ""
		explanation.Why = fmt.Sprintf(
			"The function of %s chose %s, which is draining, as no other member was possible.",
			name, holder.Member)
	}
	holder.Says = explanation.Why
}
